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
    env:
      GH_TOKEN: ${{ github.token }}
      TAG: ${{ github.ref_name }}
    steps:
      - uses: actions/checkout@v4
      - run: make release
      - name: publish the image and the chart
        run: |
          echo "$GH_TOKEN" | skopeo login ghcr.io --username "$GITHUB_ACTOR" --password-stdin
          skopeo copy --all "oci-archive:dist/redrive-${TAG#v}-image.tar:${TAG#v}" "docker://ghcr.io/${GITHUB_REPOSITORY_OWNER,,}/redrive:${TAG#v}"
          echo "$GH_TOKEN" | helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin
          helm push "dist/redrive-chart-${TAG#v}.tgz" "oci://ghcr.io/${GITHUB_REPOSITORY_OWNER,,}/charts"
      - name: publish the files
        run: gh release create "$TAG" --title "$TAG" --notes-file CHANGELOG.md dist/*
