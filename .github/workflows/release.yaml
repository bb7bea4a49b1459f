# Builds all packages of a tagged version with `make release`, and publishes them.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: write
  packages: write
jobs:
  macos:
    runs-on: macos-15
    timeout-minutes: 90
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: rustup toolchain install
      - run: cargo build --locked --profile dist --bin redrive
      - name: start the CLI
        run: |
          target/dist/redrive --version
          target/dist/redrive diff -f examples/orders.yaml
      - uses: actions/upload-artifact@v4
        with:
          name: macos
          path: target/dist/redrive
          if-no-files-found: error
  release:
    needs: macos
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
      - uses: actions/download-artifact@v4
        with:
          name: macos
          path: target/macos
      - run: make release MACOS_BINARY=target/macos/redrive
      - name: publish the image and the chart
        run: hack/publish
        env:
          REGISTRY_USER: ${{ github.actor }}
          REGISTRY_PASSWORD: ${{ github.token }}
      - name: publish the files
        run: gh release create "$TAG" --title "$TAG" --notes-file CHANGELOG.md dist/*
        env:
          GH_TOKEN: ${{ github.token }}
