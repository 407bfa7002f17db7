# Stands in for postgres:17, with its user, paths and variables. The context is an installation of
# conda-forge's PostgreSQL, which looks for its files where it was installed on the host.
FROM docker.io/library/debian:bookworm-slim
COPY . /usr/lib/postgresql/17
ENV PATH=$PATH:/usr/lib/postgresql/17/bin PGDATA=/var/lib/postgresql/data LANG=C.UTF-8
RUN groupadd --gid 999 postgres \
    && useradd --uid 999 --gid 999 --home-dir /var/lib/postgresql postgres \
    && install --directory --owner postgres --mode 1777 /var/lib/postgresql $PGDATA \
    && prefix=$(pg_config --configure | grep -o -e "--prefix=[^']*" | cut -d= -f2) \
    && mkdir -p "$(dirname "$prefix")" \
    && ln -s /usr/lib/postgresql/17 "$prefix"
# What the image documents: it initializes an empty directory with the superuser's password, runs the
# SQL files on a server without TCP, and admits every host with a password.
RUN printf '%s\n' \
    'if [ "$1" = postgres ] && [ ! -s "$PGDATA/PG_VERSION" ]; then' \
    '  initdb --no-sync --pwfile=<(echo "${POSTGRES_PASSWORD:?}")' \
    '  echo "host all all all scram-sha-256" >>"$PGDATA/pg_hba.conf"' \
    '  pg_ctl start -o "-c listen_addresses="' \
    '  for file in /docker-entrypoint-initdb.d/*.sql; do psql -v ON_ERROR_STOP=1 -f "$file"; done' \
    '  pg_ctl stop' \
    '  echo "listen_addresses = '"'*'"'" >>"$PGDATA/postgresql.conf"' \
    'fi' \
    'exec "$@"' >/usr/local/bin/entrypoint
STOPSIGNAL SIGINT
ENTRYPOINT ["bash", "-e", "/usr/local/bin/entrypoint"]
CMD ["postgres"]
