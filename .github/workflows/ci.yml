name: CI
on: [push, pull_request]
permissions:
  contents: read
jobs:
  check:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          # .ci/released needs the history.
          fetch-depth: 0
      # The limits in .ci/instructions.txt belong to one compiler.
      - run: rustup default 1.95.0 && rustup component add clippy rustfmt && rustup target add wasm32-unknown-unknown
      - run: sudo apt-get update && sudo apt-get install -y zsh fish graphviz groff-base valgrind
      - run: >-
          sudo apt-get install -y golang-go golang-google-grpc-dev golang-google-protobuf-dev
          protobuf-compiler protoc-gen-go protoc-gen-go-grpc
      - run: .ci/run
  macos:
    runs-on: macos-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - run: rustup default 1.95.0 && rustup component add clippy
      - run: cargo clippy --locked --all-targets --features otlp -- -D warnings
      - run: cargo test --locked --no-fail-fast
