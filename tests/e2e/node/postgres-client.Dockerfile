# Stands in for the default image of psql. The context is an installation of conda-forge's PostgreSQL.
FROM docker.io/library/debian:bookworm-slim
COPY . /usr/lib/postgresql/client
ENV PATH=$PATH:/usr/lib/postgresql/client/bin LANG=C.UTF-8
RUN groupadd --gid 999 postgres && useradd --uid 999 --gid 999 postgres
