name: Nightly
on:
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  search:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
      - run: rustup default 1.95.0
      - run: MINUTES=100 .ci/search 300000
  all:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v6
        with:
          # .ci/released needs the history.
          fetch-depth: 0
      - run: rustup default 1.95.0 && rustup component add clippy rustfmt
      - run: rustup target add wasm32-unknown-unknown aarch64-apple-darwin
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          cache: false
      # Only root can disturb the networks and the disks of containers.
      - run: sudo --preserve-env env "PATH=$PATH" .ci/run all
  dependencies:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      - run: cargo install --locked cargo-deny
      - run: cargo deny --locked --workspace check
  oldest-rust:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      - run: rustup default "$(sed -n 's/^rust-version = "\(.*\)"/\1/p' Cargo.toml)"
      - run: cargo build --locked --all-targets --features otlp
