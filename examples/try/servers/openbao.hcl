# NOT FOR PRODUCTION. Dev mode would lose the passwords at a restart, while PostgreSQL kept the roles.
storage "raft" {
  path                   = "/openbao/file"
  performance_multiplier = 1
}
listener "tcp" {
  address         = "0.0.0.0:8200"
  cluster_address = "127.0.0.1:8201"
  tls_disable     = true
}
api_addr     = "http://openbao.database-hooks-trial.svc:8200"
cluster_addr = "https://127.0.0.1:8201"
