"""The checks of `kubectl hooks check` that run in the controller's Pod, and the results of all."""
