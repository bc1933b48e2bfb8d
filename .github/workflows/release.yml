# Builds and verifies the artifacts of a release. See "Making a release" in
# CONTRIBUTING.md for the secret and the variables that this workflow needs.
name: release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

jobs:
  release:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    container:
      image: buildpack-deps:bookworm
      # The scripts create namespaces and start systemd, Docker and Kubernetes.
      options: --privileged
    env:
      KEY: ${{ vars.RELEASE_KEY_FINGERPRINT }}
      IMAGE: ${{ vars.RELEASE_IMAGE_REPOSITORY || 'corral' }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Prepare
        run: |
          grep -F "AC_INIT([corral], [${GITHUB_REF_NAME#v}]" configure.ac
          apt-get update && apt-get -y upgrade
      - name: Build
        env:
          SECRET_KEY: ${{ secrets.RELEASE_SECRET_KEY }}
        run: |
          git config --global --add safe.directory "$PWD"
          printf '%s\n' "$SECRET_KEY" | gpg --batch --import
          unset SECRET_KEY
          gpg --armor --export "$KEY" >publisher.asc
          scripts/release/build.py --key "$KEY" --image "$IMAGE" build-release/out
          gpg --batch --yes --delete-secret-keys "$KEY"
      - uses: mamba-org/setup-micromamba@v2
      - name: Verify
        run: scripts/release/verify.py --key publisher.asc build-release/out
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: build-release/out
