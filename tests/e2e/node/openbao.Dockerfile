# Stands in for OpenBao's image, with its user and paths. That is Alpine, so the only tools are those
# of BusyBox. The context has the binary. The entrypoint is omitted, because the manifest replaces it.
FROM docker.io/library/debian:bookworm-slim AS busybox
RUN apt-get update \
    && apt-get install --yes --no-install-recommends busybox-static \
    && mkdir -p /image/bin /image/etc /image/openbao/config /image/openbao/file /image/home/openbao \
    && cp /bin/busybox /image/bin \
    && for tool in $(busybox --list | grep -vx busybox); do ln -s busybox "/image/bin/$tool"; done \
    && echo 'openbao:x:100:1000::/home/openbao:/sbin/nologin' >/image/etc/passwd \
    && echo 'openbao:x:1000:' >/image/etc/group

FROM scratch
COPY --from=busybox /image /
COPY bao /usr/bin/bao
ENV PATH=/usr/bin:/bin
USER openbao
