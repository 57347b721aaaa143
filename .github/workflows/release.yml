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
      - uses: actions/checkout@v4
        with:
          # Cargo cannot fetch from a shallow clone.
          fetch-depth: 0
      - run: sudo apt-get update && sudo apt-get install -y groff-base python3-pexpect
      - run: cargo package --locked --workspace
      - run: .ci/install packages git
  archive:
    strategy:
      matrix:
        runner: [ubuntu-22.04, ubuntu-22.04-arm]
    runs-on: ${{ matrix.runner }}
    steps:
      - uses: actions/checkout@v4
      - run: sudo apt-get update && sudo apt-get install -y groff-base python3-pexpect
      - run: .ci/install release
      - run: |
          name="epaxos-tui-$GITHUB_REF_NAME-linux-$(uname -m)"
          cargo install --locked --no-track --path . --root "$name"
          "$name/bin/epaxos-tui" install-assets "$name"
          .ci/licenses > "$name/DEPENDENCIES.txt"
          cp README.md CHANGELOG.md LICENSE "$name"
          tar czf "$name.tar.gz" "$name"
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.runner }}
          path: "*.tar.gz"
  publish:
    needs: [packages, archive]
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          merge-multiple: true
      - env:
          GH_TOKEN: ${{ github.token }}
        run: |
          sha256sum -- *.tar.gz > SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --draft ./*.tar.gz SHA256SUMS
