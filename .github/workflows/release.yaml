# A tag v1.2.3 becomes a release: the image for two architectures, the charts, checksums, changes.
# See CONTRIBUTING.md for the preceding steps.
name: Release
on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  # A trial run of the packaging rejects a wrong tag or changelog before hours of tests.
  tag:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1  # v7.0.1
        with:
          persist-credentials: false
      - run: .ci/release "$GITHUB_REF_NAME" database-hooks

  ci:
    needs: tag
    uses: ./.github/workflows/ci.yaml
    with:
      release: true

  release:
    needs: ci
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
      REGISTRY: ghcr.io
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1  # v7.0.1
        with:
          persist-credentials: false
      - name: Name the image
        run: echo "IMAGE=$REGISTRY/${GITHUB_REPOSITORY,,}" >>"$GITHUB_ENV"
      - name: Pack the charts
        run: .ci/release "$GITHUB_REF_NAME" "$IMAGE"
      - name: Log in
        run: |
          docker login "$REGISTRY" --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          helm registry login "$REGISTRY" --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
      - name: Build and push the image
        run: |
          sudo apt-get update
          sudo apt-get install --yes --no-install-recommends binfmt-support qemu-user-static
          docker buildx create --use
          docker buildx build --platform linux/amd64,linux/arm64 --provenance mode=max --sbom true \
            --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" \
            --label "org.opencontainers.image.version=${GITHUB_REF_NAME#v}" \
            --label "org.opencontainers.image.revision=$GITHUB_SHA" \
            --tag "$IMAGE:${GITHUB_REF_NAME#v}" --push .
      - name: Push the charts
        run: |
          for chart in dist/*.tgz; do
            helm push "$chart" "oci://$IMAGE/charts"
          done
      - name: Publish
        run: |
          gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file dist/changes.md \
            dist/*.tgz dist/SHA256SUMS
