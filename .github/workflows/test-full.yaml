# Runs the tests that `.ci/run` leaves out. They need root on Debian, and mounts and cgroups for the node.
name: test-full
on:
  schedule:
    - cron: "17 2 * * 6"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  test-full:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    container:
      image: rust:1.95-bookworm
      # The node's overlay mounts can't lie on the container's own overlay.
      options: --privileged --init --cgroupns=host --volume /state --volume /usr/share/miniconda:/usr/share/miniconda
    env:
      XDG_CACHE_HOME: /state/cache
      XDG_STATE_HOME: /state/data
      CARGO_INCREMENTAL: "0"
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          cache: false
      - uses: actions/setup-node@v5
        with:
          node-version: 22
      - run: echo /usr/share/miniconda/condabin >>"$GITHUB_PATH"
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: apt-get update && apt-get install -y procps python3-dev python3-venv
      - run: rustup toolchain install
      - run: make test-full
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: test-reports
          path: target/test-reports
