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
