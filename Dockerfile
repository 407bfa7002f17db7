# The base image is pinned by tag; a registry mirror may pin it further by digest.
ARG BASE_IMAGE=docker.io/library/python:3.14-slim-bookworm

FROM $BASE_IMAGE AS build
# Read by pip. It must not contain a login, because builders record their arguments.
ARG PIP_INDEX_URL
WORKDIR /app
# The pattern makes the directory optional. If it has wheels, they replace the index.
COPY wheels* requirements.txt ./
# With this, bytecode is validated by hash. A builder may round the files' times in COPY --from.
ENV SOURCE_DATE_EPOCH=1
# Install only wheels, verified by hash, so that no stage needs a compiler.
RUN python -m venv /venv \
    && if ls ./*.whl >/dev/null 2>&1; then export PIP_NO_INDEX=1 PIP_FIND_LINKS=.; fi \
    && /venv/bin/pip install --no-cache-dir --require-hashes --only-binary :all: -r requirements.txt \
    && /venv/bin/pip uninstall --yes pip
# COPY keeps the checkout's modes, which its umask may have closed to the image's user.
COPY LICENSE .
COPY hooks ./hooks
RUN python -m compileall -q hooks && chmod -R u=rwX,go=rX LICENSE hooks

FROM $BASE_IMAGE
LABEL org.opencontainers.image.title="database-hooks" \
      org.opencontainers.image.description="Metacontroller hooks for PostgreSQL tenants, init SQL and Druid ingestion" \
      org.opencontainers.image.licenses="Apache-2.0"
# make-secrets runs openssl, which the base image includes for its CA certificates.
RUN openssl version && groupadd --gid 65532 hooks && useradd --uid 65532 --gid 65532 --no-create-home hooks
# The base image has no bytecode for the standard library, and the controller cannot write any.
RUN python -m compileall -q -x '/(site-packages|test|idlelib)/' \
    "$(python -c 'import sysconfig; print(sysconfig.get_path("stdlib"))')"
# Owned by root, so that the controller cannot modify its own code.
COPY --from=build /venv /venv
WORKDIR /app
COPY --from=build /app/LICENSE .
COPY --from=build /app/hooks ./hooks
# With glibc's default of an arena per thread, memory would grow with the number of threads.
ENV PATH=/venv/bin:$PATH \
    PYTHONDONTWRITEBYTECODE=1 \
    PYTHONUNBUFFERED=1 \
    MALLOC_ARENA_MAX=2 \
    MALLOC_TRIM_THRESHOLD_=131072
USER 65532:65532
EXPOSE 8080
ENTRYPOINT ["python", "-m", "hooks"]
CMD ["serve"]
