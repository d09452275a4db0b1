# Runs the checks of every change, and builds and checks the release files for x86-64 and arm64.
# A tag such as v1.2.3 attaches them to a draft release.
name: Release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  checks:
    uses: ./.github/workflows/checks.yml

  build:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { arch: x86_64, runner: ubuntu-24.04 }
          - { arch: aarch64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Install the tools
        run: |
          sudo apt-get update -q
          sudo apt-get install -qy --no-install-recommends binutils jq libc6-dev python3-venv rpm zstd
          rustup toolchain install stable --profile minimal --no-self-update
          rustup default stable
      - name: Build the release files
        run: packaging/build
      - name: Add the source of the static binary's glibc
        run: packaging/glibc-source target/release-files
      - name: Compare the version with the tag
        if: github.ref_type == 'tag'
        run: test "$("target/release-files/krescue-$(uname -m)" --version)" = "krescue ${GITHUB_REF_NAME#v}"
      - name: Install the .deb and recover a crashed broker
        run: sudo env "PATH=$PATH" "RUSTUP_HOME=$HOME/.rustup" packaging/check target/release-files
      - name: Build and run the container image
        run: |
          docker build --file packaging/Dockerfile --tag krescue target/release-files
          docker run --rm krescue --version
      - name: Run the static binary on Alpine
        run: docker run --rm --volume "$PWD/target/release-files:/release:ro" alpine:3 "/release/krescue-static-$(uname -m)" --version
      - uses: actions/upload-artifact@v4
        with:
          name: krescue-${{ matrix.arch }}
          path: target/release-files/
          if-no-files-found: error

  # An Apple processor cross-compiles for x86-64 nodes in the same way. The profile `dev` only saves time.
  docker-build:
    runs-on: ubuntu-24.04-arm
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: docker build --file packaging/static.Dockerfile --build-arg PROFILE=dev --output target/release-files .
      - run: readelf --file-header target/release-files/krescue-static-x86_64 | grep X86-64

  release:
    if: github.ref_type == 'tag'
    needs: [checks, build, docker-build]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          path: files
          merge-multiple: true
      # Both architectures bring kubectl-krescue, and one copy replaces the other.
      - name: Check the merged files
        working-directory: files
        run: sha256sum --check --strict SHA256SUMS-*
      - name: Create a draft release
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --draft --verify-tag --generate-notes files/*
