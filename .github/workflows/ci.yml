name: CI
on: [push, pull_request]
permissions:
  contents: read
jobs:
  check:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
        with:
          # .ci/released needs the history.
          fetch-depth: 0
      # The limits in .ci/instructions.txt belong to one compiler.
      - run: rustup default 1.95.0 && rustup component add clippy rustfmt
      - run: sudo apt-get update && sudo apt-get install -y zsh fish graphviz groff-base valgrind
      - run: .ci/run
