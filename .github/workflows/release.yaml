# Builds all packages of a tagged version with `make release`, and publishes them.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: write
  packages: write
jobs:
  release:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    env:
      TAG: ${{ github.ref_name }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: hack/publish --check
      - run: rustup toolchain install
      - run: make release
      - name: publish the image and the chart
        run: hack/publish
        env:
          REGISTRY_USER: ${{ github.actor }}
          REGISTRY_PASSWORD: ${{ github.token }}
      - name: publish the files
        run: gh release create "$TAG" --title "$TAG" --notes-file CHANGELOG.md dist/*
        env:
          GH_TOKEN: ${{ github.token }}
