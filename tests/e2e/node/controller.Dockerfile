# Stands in for the image of Metacontroller or External Secrets. The context has the binary, which
# Metacontroller's chart starts by its path, and that of External Secrets as the entrypoint.
FROM docker.io/library/debian:bookworm-slim
COPY . /usr/bin/
USER 65534
ENTRYPOINT ["/bin/external-secrets"]
