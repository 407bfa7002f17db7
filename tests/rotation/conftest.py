from tests.login.conftest import house, street

__all__ = ["house", "street"]
