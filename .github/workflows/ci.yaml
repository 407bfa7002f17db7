name: CI
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      release:
        description: Test every version, case and earlier release
        type: boolean

permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.release && 300 || 90 }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1  # v7.0.1
        with:
          persist-credentials: false
          fetch-depth: 0  # without the credentials, .ci/run could not fetch the history
      - name: Keep the programs that are downloaded and built
        uses: actions/cache@55cc8345863c7cc4c66a329aec7e433d2d1c52a9  # v6.1.0
        with:
          path: ~/.cache/database-hooks
          key: programs-${{ hashFiles('tests/support/tools/**', 'tests/support/images/**', 'Dockerfile', 'hooks_demo/servers/**') }}
      - run: |
          sudo apt-get update
          sudo apt-get install --yes --no-install-recommends \
            buildah debian-archive-keyring locales mmdebstrap pgbouncer postgresql-16-cron postgresql-16-pgaudit postgresql-16-postgis-3 uidmap
      - name: Allow the user namespaces that buildah and mmdebstrap need without root
        run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - if: ${{ !inputs.release }}
        run: .ci/run
      - if: inputs.release
        run: make test-release

  # The suites build the image with buildah, on a stand-in for its base image.
  image:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1  # v7.0.1
        with:
          persist-credentials: false
      - run: docker build --tag database-hooks .
      - run: docker run --rm --read-only --network none database-hooks --version
