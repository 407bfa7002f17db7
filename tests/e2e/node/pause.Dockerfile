# What holds the namespaces of a pod open.
FROM docker.io/library/debian:bookworm-slim
ENTRYPOINT ["sleep", "infinity"]
