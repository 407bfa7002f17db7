# Only what the README asks for. The context has the source archive.
FROM docker.io/library/debian:bookworm-slim
RUN apt-get update && apt-get install --yes --no-install-recommends make python3 && useradd --create-home user
COPY --chmod=644 source.tar /srv/
USER user
RUN mkdir "/home/user/my projects" && tar -xf /srv/source.tar -C "/home/user/my projects"
WORKDIR "/home/user/my projects"
