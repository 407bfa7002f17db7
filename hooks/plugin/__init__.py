"""The kubectl plugin `kubectl hooks`.

It runs on the user's machine and accesses the cluster only through their kubectl. It does what the
controller has no permission to do, and leaves every decision to the controller's code.
"""
