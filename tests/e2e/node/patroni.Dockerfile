# Stands in for Crunchy's PostgreSQL image, with its user and what the operator's Pods load or call.
# Replicas call pgBackRest even if backups are off.
FROM docker.io/library/debian:bookworm-slim
RUN useradd --uid 26 --user-group --home-dir /var/lib/postgresql postgres \
    && mkdir /etc/postgresql-common \
    && echo 'create_main_cluster = false' > /etc/postgresql-common/createcluster.conf \
    && apt-get update \
    && apt-get install --yes --no-install-recommends gettext-base libnss-wrapper pgbackrest \
        postgresql-15 postgresql-15-pgaudit procps python3-pip python3-psycopg2 \
    && pip install --break-system-packages --no-cache-dir 'patroni[kubernetes]==4.1.4' \
    && mkdir -p /usr/lib64 \
    && ln -s /usr/lib/*/libnss_wrapper.so /usr/lib64 \
    && rm -rf /etc/pgbackrest.conf /var/cache/apt/archives /var/lib/apt/lists
ENV PATH=/usr/lib/postgresql/15/bin:$PATH LANG=C.UTF-8
USER 26
