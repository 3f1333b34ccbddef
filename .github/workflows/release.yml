# See maintainers/releasing.md. Jobs that can write only upload what CI built, apart from the images. Their build runs inside BuildKit,
# without the job's tokens.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions: {}

defaults:
  run:
    shell: bash

jobs:
  version:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    permissions:
      contents: read
    steps:
      - &checkout
        uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Compare the tag with package.json
        run: |
          version=$(jq --raw-output .version package.json)
          if [ "$GITHUB_REF_NAME" != "v$version" ]; then
            echo "The tag is $GITHUB_REF_NAME, but package.json has version $version." >&2
            exit 1
          fi

  ci:
    needs: version
    permissions:
      contents: read
    uses: ./.github/workflows/ci.yml

  compatibility:
    needs: version
    permissions:
      contents: read
    uses: ./.github/workflows/job.yml
    with:
      job: compatibility

  attest:
    needs: [ci, compatibility]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    environment: release
    permissions:
      attestations: write
      contents: read
      id-token: write
    steps:
      - &download
        uses: actions/download-artifact@v7
        with:
          name: release
      - run: |
          sha256sum --check --strict SHA256SUMS
          echo "VERSION=${GITHUB_REF_NAME#v}" >>"$GITHUB_ENV"
      - name: Attest the provenance of every file
        uses: actions/attest@v4
        with:
          subject-checksums: SHA256SUMS
      - name: Attest the npm tarball's SBOM
        uses: actions/attest@v4
        with:
          subject-path: stadion-${{ env.VERSION }}.tgz
          sbom-path: stadion-${{ env.VERSION }}.cdx.json
      - name: Attest the image archive's SBOM
        uses: actions/attest@v4
        with:
          subject-path: stadion-images-${{ env.VERSION }}-linux-amd64.tar
          sbom-path: stadion-images-${{ env.VERSION }}-linux-amd64.cdx.json

  registry:
    needs: attest
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      attestations: write
      contents: read
      id-token: write
      packages: write
    steps:
      - *checkout
      - uses: actions/download-artifact@v7
        with:
          name: release
          path: build/release
      - uses: docker/setup-buildx-action@v4
      - name: Log in
        env:
          TOKEN: ${{ github.token }}
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          echo "REGISTRY=ghcr.io/${GITHUB_REPOSITORY,,}" >>"$GITHUB_ENV"
          echo "TAG=${GITHUB_REF_NAME#v}" >>"$GITHUB_ENV"
      - name: Build and push the images
        env:
          PLATFORMS: linux/amd64,linux/arm64
        run: |
          docker buildx bake --push --sbom=true --metadata-file build/images.json
          jq --raw-output 'to_entries[] | select(.value."containerimage.digest"?)
            | "\(.value."containerimage.digest" | ltrimstr("sha256:"))  \(env.REGISTRY)/stadion-\(.key)"' build/images.json >build/digests.txt
          grep --invert-match '/stadion-runner$' build/digests.txt >build/node-digests.txt
      - name: Attest the images' provenance
        uses: actions/attest@v4
        with:
          subject-checksums: build/digests.txt
      # BuildKit's own SBOM cannot see into the bundles, which are the same as in the npm tarball.
      - name: Attest the SBOM of the images' bundles
        uses: actions/attest@v4
        with:
          subject-checksums: build/node-digests.txt
          sbom-path: build/release/stadion-${{ env.TAG }}.cdx.json
      # After the images, so that a published chart can always be installed.
      - name: Push the chart
        run: helm push "build/release/stadion-chart-$TAG.tgz" "oci://$REGISTRY/charts"

  github:
    needs: registry
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - *download
      - env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          changelog="$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md"
          gh release create "$GITHUB_REF_NAME" ./* --verify-tag --title "Stadion ${GITHUB_REF_NAME#v}" \
            --notes "Read the [changelog]($changelog) before you upgrade."

  npm:
    needs: github
    if: vars.PUBLISH_NPM == 'true'
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    environment: release
    permissions:
      id-token: write
    strategy:
      fail-fast: false
      matrix:
        package: [stadion, stadion-sdk, stadion-client]
    steps:
      - *download
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          registry-url: https://registry.npmjs.org
      - env:
          PACKAGE: ${{ matrix.package }}
        run: npm publish "./$PACKAGE-${GITHUB_REF_NAME#v}.tgz" --access public --provenance

  pypi:
    needs: github
    if: vars.PUBLISH_PYPI == 'true'
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    environment: release
    permissions:
      id-token: write
    steps:
      - *download
      - run: mkdir dist && mv ./*.whl dist
      - uses: pypa/gh-action-pypi-publish@release/v1

  nuget:
    needs: github
    if: vars.PUBLISH_NUGET == 'true'
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    environment: release
    permissions:
      id-token: write
    steps:
      - *download
      - id: login
        uses: NuGet/login@v1
        with:
          user: ${{ vars.NUGET_USER }}
      - env:
          NUGET_API_KEY: ${{ steps.login.outputs.NUGET_API_KEY }}
        run: dotnet nuget push ./*.nupkg --api-key "$NUGET_API_KEY" --source https://api.nuget.org/v3/index.json
