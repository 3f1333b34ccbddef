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

  soak:
    strategy:
      fail-fast: false
      matrix:
        name: [fleet-controllers, sdk-writes, fault-simulation]
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    steps:
      - *checkout
      - *node
      - run: npm run test:soak -- "$NAME"
        env:
          NAME: ${{ matrix.name }}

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

  scan:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - *checkout
      - *node
      - &go
        uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          check-latest: true
          cache: false
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: .ci/setup-sdks
      - run: npm run release -- --allow-outdated-node
      - run: .ci/scan build/release/*.cdx.json

  tutorial:
    strategy:
      fail-fast: false
      matrix:
        os: [windows-2025, macos-15]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 20
    steps:
      - *checkout
      - *node
      - run: npm run test:tutorial
        shell: bash

  kubernetes:
    uses: ./.github/workflows/job.yml
    with:
      job: kubernetes-full
      timeout-minutes: 300

  # The latest kind defaults to a current version of Kubernetes.
  kind:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - *checkout
      - *node
      - *go
      - run: go install sigs.k8s.io/kind@latest
      - run: npm run build:images
      - name: Start a cluster with two workers
        run: |
          kind create cluster --wait 5m --config - <<EOF
          kind: Cluster
          apiVersion: kind.x-k8s.io/v1alpha4
          nodes: [{role: control-plane}, {role: worker}, {role: worker}]
          EOF
          kind load image-archive stadion-images.tar
          kubectl version
      - run: helm install stadion deploy/helm/stadion -n agones-system --create-namespace --values tests/kubernetes/pod-cluster/values.yaml --wait
      - run: npx stadion --context kind-kind check --allow-private
      - run: npx stadion --context kind-kind check --allow-private --reuse --launch --for 2m
