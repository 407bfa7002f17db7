# Stands in for postgres:18 as a client. The context is an installation of conda-forge's PostgreSQL.
FROM docker.io/library/debian:bookworm-slim
COPY . /usr/lib/postgresql/18
ENV PATH=$PATH:/usr/lib/postgresql/18/bin LANG=C.UTF-8
RUN groupadd --gid 999 postgres && useradd --uid 999 --gid 999 postgres
