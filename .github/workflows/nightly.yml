# The tests that take too long for a pull request, that try other input in each run, or that need another operating system.
name: Nightly

on:
  schedule:
    - cron: "23 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  explore:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - &checkout
        uses: actions/checkout@v6
        with:
          persist-credentials: false
      - &node
        uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: npm run test:explore -- --runs 300

  fuzz:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - *checkout
      - *node
      - run: npm run test:fuzz -- --seconds 300
      - name: Keep the inputs that failed
        if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: fuzz-findings
          path: |
            build/fuzz/*-crash-*
            build/fuzz/*-timeout-*
            build/fuzz/*-oom-*

  tutorial:
    strategy:
      fail-fast: false
      matrix:
        os: [windows-2025, macos-15]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 20
    steps:
      - *checkout
      - uses: actions/setup-node@v6
        with:
          # The oldest version that the tutorial allows, so that Stadion has to bring its own.
          node-version: 20
      - run: npm run test:tutorial
        shell: bash

  kubernetes:
    uses: ./.github/workflows/job.yml
    with:
      job: kubernetes-full
      timeout-minutes: 300
