# The checks of every push and pull request. The release workflow calls them too.
name: Checks

on:
  push:
    branches: ["**"]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  tests:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # The tests run as root, and make namespaces, loop devices and mounts. /tmp must not be the container's overlay.
    container:
      image: rust:1.100-trixie
      options: --privileged --init
      volumes:
        - /dev:/dev
        - /mnt/tmp:/tmp
    steps:
      - name: Let every user write to /tmp
        run: chmod 1777 /tmp
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: astral-sh/setup-uv@v7
        with:
          python-version: "3.15"
          activate-environment: true
      - uses: Swatinem/rust-cache@v2
      - run: .ci/run

  dependencies:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Check advisories, licenses and sources
        uses: EmbarkStudios/cargo-deny-action@v2

  lints:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
      - name: Lint the scripts, the workflows and the Dockerfiles, and look for unused dependencies
        run: packaging/lint
