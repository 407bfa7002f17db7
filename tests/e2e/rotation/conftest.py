from tests.e2e.apiserver.conftest import control_plane, installation

__all__ = ["control_plane", "installation"]
