name: CI
on: [push, pull_request]
permissions:
  contents: read
jobs:
  stages:
    name: ${{ matrix.tier }}
    strategy:
      fail-fast: false
      matrix:
        tier: [gate, changed]
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
        with:
          # .ci/released and `changed` need the history.
          fetch-depth: 0
      # The limits in .ci/instructions.txt belong to one compiler.
      - run: rustup default 1.95.0 && rustup component add clippy rustfmt && rustup target add wasm32-unknown-unknown
      - uses: Swatinem/rust-cache@v2
        with:
          key: ${{ matrix.tier }}
      - run: sudo apt-get update && sudo apt-get install -y zsh fish graphviz groff-base valgrind
      - run: >-
          sudo apt-get install -y golang-go golang-google-grpc-dev golang-google-protobuf-dev
          protobuf-compiler protoc-gen-go protoc-gen-go-grpc
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          cache: false
      - if: matrix.tier == 'gate'
        run: .ci/run
      - if: matrix.tier == 'changed'
        env:
          # A push to main counts from the push before it, and a branch from where it has left main.
          BASE: ${{ github.ref == 'refs/heads/main' && !github.event.created && github.event.before || 'origin/main' }}
        run: rustup target add aarch64-apple-darwin && .ci/run changed "$BASE"
      # The cache keeps only compiled dependencies, and would leave broken remains of these folders.
      - run: rm -rf target/python target/released
  macos:
    runs-on: macos-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
      - run: rustup default 1.95.0 && rustup component add clippy
      - uses: Swatinem/rust-cache@v2
      - run: cargo clippy --locked --all-targets --features otlp -- -D warnings
      - run: cargo test --locked --no-fail-fast
