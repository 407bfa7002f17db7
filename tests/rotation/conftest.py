from tests.login.conftest import env, shared_env

__all__ = ["env", "shared_env"]
