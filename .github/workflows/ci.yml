name: CI

on:
  push:
    branches: [main]
    tags: ['v*']
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

env:
  # All commits of a pull request get the same sample, so that a fix runs the cases that failed.
  DRYDOCK_SAMPLE: ${{ github.event.pull_request.number }}

jobs:
  # What a new contributor runs: only Node.js, and no root.
  test:
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04, ubuntu-24.04-arm]
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
          cache: npm
      - run: npm ci
      - run: npm run check
      - run: npm test

  # The commands that do not need Linux, from the installed package.
  other-systems:
    runs-on: ${{ matrix.os }}
    timeout-minutes: 15
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
          cache: npm
      - run: npm ci && npm pack && npm install -g ./drydock-*.tgz
      - run: drydock sim leader-crash --seed 7 --check-determinism
      - run: drydock sim test examples/outages/no-budget/fixed.yaml --faults drain
      - run: drydock policy new mine
      - run: drydock bench compare --policies kube-default,./mine.ts --seeds 1..2 --out results

  # Builds the archive of each architecture, and tests it on Debian 13. The x86-64 guest uses the runner's KVM.
  virtual-machine:
    if: github.event_name != 'pull_request'
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    strategy:
      fail-fast: false
      matrix:
        step: [vm, vm-arm64]
    container:
      image: node:26-bookworm
      options: --privileged --init --volume /dev:/dev
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: git config --system --add safe.directory '*'
      - run: .ci/release-check ${{ matrix.step }} --results /tmp/results.tsv
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: host-logs-${{ matrix.step }}
          path: .cache/host-logs
          include-hidden-files: true
          if-no-files-found: ignore

  # The scripts in .ci/ install Debian's packages, and test hosts need namespaces, cgroups and loop devices.
  system:
    runs-on: ubuntu-24.04
    timeout-minutes: 100
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4]
    container:
      image: node:26-bookworm
      # /tmp is a volume, because an overlay cannot be the upper layer of another.
      options: --privileged --init --cgroupns=host --volume /dev:/dev --volume /tmp
    env:
      # Strict mode would let a runner skip the tests that need these.
      DRYDOCK_REQUIRE: root namespaces user-namespaces test-hosts systemd systemd-hosts release-history
    steps:
      - uses: actions/checkout@v4
        with:
          # The upgrade tests build the last release.
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: |
          git config --system --add safe.directory '*'
          apt-get update && apt-get install -y --no-install-recommends systemd python3-venv
      - run: .ci/run --all --shard ${{ matrix.shard }}/4
        timeout-minutes: 90
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: host-logs-${{ matrix.shard }}
          path: .cache/host-logs
          include-hidden-files: true
          if-no-files-found: ignore

  # A tag needs committed results of the release check for its source.
  release:
    if: github.ref_type == 'tag'
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - run: test "$GITHUB_REF_NAME" = "v$(node -p 'require("./package.json").version')"
      - run: .ci/release-check --status
