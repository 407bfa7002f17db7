# What holds the namespaces of a pod open. If the pod shares its processes, this one inherits the
# orphans, which ignoring SIGCHLD reaps: Patroni waits until a stopped postmaster has disappeared.
FROM docker.io/library/debian:bookworm-slim
ENTRYPOINT ["env", "--ignore-signal=CHLD", "sleep", "infinity"]
