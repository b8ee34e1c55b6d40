# For a tag, this workflow attaches the checked packages to a draft release, which a maintainer publishes.
# It passes actionlint, but has never run, because it can run only on GitHub.
name: Release check
on:
  push:
    tags: ["v*"]
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  release:
    uses: ./.github/workflows/run.yml
    with:
      parts: release
      keep-packages: ${{ github.ref_type == 'tag' }}
  # A job of its own, so that no build script or test gets a token that can write.
  draft:
    if: github.ref_type == 'tag'
    needs: release
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          name: packages
      - run: sha256sum --check SHA256SUMS
      - run: gh release create "$TAG" --draft --verify-tag --title "Onceward ${TAG#v}" --notes 'See CHANGELOG.md.' ./*.deb ./*.rpm SHA256SUMS
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
          TAG: ${{ github.ref_name }}
