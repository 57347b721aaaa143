name: CI
on: [push, pull_request]
permissions:
  contents: read
jobs:
  stages:
    name: ${{ matrix.stages }}
    strategy:
      fail-fast: false
      matrix:
        # The stages of one job share a build.
        stages: [lint released, test external, starters install, page, long instructions]
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with:
          # .ci/released needs the history.
          fetch-depth: 0
      # The limits in .ci/instructions.txt belong to one compiler.
      - run: rustup default 1.95.0 && rustup component add clippy rustfmt && rustup target add wasm32-unknown-unknown
      - uses: Swatinem/rust-cache@v2
        with:
          key: ${{ matrix.stages }}
      - run: sudo apt-get update && sudo apt-get install -y zsh fish graphviz groff-base valgrind
      - run: >-
          sudo apt-get install -y golang-go golang-google-grpc-dev golang-google-protobuf-dev
          protobuf-compiler protoc-gen-go protoc-gen-go-grpc
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          cache: false
      - run: .ci/run ${{ matrix.stages }}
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
