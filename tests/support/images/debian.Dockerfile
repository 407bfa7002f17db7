# Stands in for debian:bookworm-slim. The context has the output of mmdebstrap.
FROM scratch
ADD root.tar /
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
