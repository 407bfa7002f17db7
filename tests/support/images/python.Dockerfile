# Stands in for the slim Python image. The context is an installation of conda-forge's Python.
FROM docker.io/library/debian:bookworm-slim
COPY . /opt/python
# Last, so that openssl is Debian's, as in the real image.
ENV PATH=$PATH:/opt/python/bin
