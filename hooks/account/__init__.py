"""An account: a registry row, a credential, a login role and a Secret, for any kind."""
