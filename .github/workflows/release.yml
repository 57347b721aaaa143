name: Release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  packages:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v6
        with:
          # Cargo cannot fetch from a shallow clone.
          fetch-depth: 0
      - run: sudo apt-get update && sudo apt-get install -y groff-base python3-pexpect
      - run: cargo package --locked
      - run: .ci/install packages git release
  archive:
    strategy:
      matrix:
        include:
          - { runner: ubuntu-24.04, system: linux }
          - { runner: ubuntu-24.04-arm, system: linux }
          - { runner: macos-latest, system: macos }
    runs-on: ${{ matrix.runner }}
    steps:
      - uses: actions/checkout@v6
      - run: .ci/archive "epaxos-tui-$GITHUB_REF_NAME-${{ matrix.system }}-$(uname -m)"
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.runner }}
          path: "*.tar.gz"
  publish:
    needs: [packages, archive]
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          merge-multiple: true
      - env:
          GH_TOKEN: ${{ github.token }}
        run: |
          sha256sum -- *.tar.gz > SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --draft ./*.tar.gz SHA256SUMS
