# Runs the full test suite. See "What CI runs" in CONTRIBUTING.md.
name: test

on:
  push:
    branches: ['**']
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    container:
      image: buildpack-deps:bookworm
      # The tests create namespaces, start Kubernetes, and need an init process
      # that reaps orphans.
      options: --privileged --init --shm-size=1g
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # The upgrade tests read earlier releases.
          persist-credentials: false
      - uses: actions/setup-python@v6
      - uses: mamba-org/setup-micromamba@v2
      - uses: actions/setup-go@v5
        with:
          go-version: '1.27'
          cache: false
      - uses: actions/setup-java@v4
        with:
          distribution: temurin
          java-version: '25'
      - uses: actions/setup-node@v4
        with:
          node-version: '26'
      - name: Install CMake and Maven
        # conda-forge does not have Maven 3.10 yet.
        run: |
          micromamba create -y -p /opt/tools -c conda-forge cmake=4.4 maven
          ln -s /opt/tools/bin/cmake /opt/tools/bin/mvn /usr/local/bin
      - name: Test
        run: |
          git config --global --add safe.directory "$PWD"
          tests/real/delegate-memory.sh
          .ci/run
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: logs
          path: build-tests/logs
