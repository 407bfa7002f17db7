"""What all resources share: the webhook contract, decisions, the reconcile loop and conditions.

This package knows Metacontroller, but no resource, and uses only the standard library.
"""
