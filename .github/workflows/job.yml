# Runs one job of .ci/run, for the other workflows.
name: Job

on:
  workflow_call:
    inputs:
      job:
        type: string
        required: true
      timeout-minutes:
        type: number
        default: 60

permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.timeout-minutes }}
    steps:
      - uses: actions/checkout@v6
        with:
          # The upgrade tests read earlier releases from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          cache: false
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      # Root installs packages and runs real Pods.
      - run: sudo --preserve-env env "PATH=$PATH" .ci/run "$JOB"
        env:
          JOB: ${{ inputs.job }}
