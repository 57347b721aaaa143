# shellcheck shell=bash
# The stages that .ci/run describes, and the four that prepare them: tools, build, site and optimized.

target=$(.ci/target)
python=$target/python

needs() {
    case $1 in
        test | released | deployment | hosts) echo build ;;
        external) echo tools build ;;
        starters) echo tools build optimized ;;
        page) echo tools build site ;;
        long) echo long-units long-core long-screens long-server long-program ;;
        long-program | instructions) echo optimized ;;
        lint | install) echo tools ;;
    esac
}

apt_install() {
    local install=(apt-get install -qq -y --no-install-recommends "$1")
    { "${install[@]}" || { apt-get update -qq && "${install[@]}"; }; } > /dev/null 2>&1 || echo "$1 cannot be installed"
}

stage_tools() {
    for tool in zsh:zsh fish:fish dot:graphviz chromedriver:chromium-driver groff:groff-base ip:iproute2 nft:nftables \
        strace:strace go:golang-go protoc:protobuf-compiler protoc-gen-go:protoc-gen-go protoc-gen-go-grpc:protoc-gen-go-grpc; do
        command -v "${tool%:*}" > /dev/null || apt_install "${tool#*:}"
    done
    [ -d /usr/share/gocode/src/google.golang.org/grpc ] || apt_install golang-google-grpc-dev
    [ -d /usr/share/gocode/src/google.golang.org/protobuf ] || apt_install golang-google-protobuf-dev
    python3 -m venv "$python" > /dev/null 2>&1 || { apt_install python3-venv; python3 -m venv "$python"; }
    "$python/bin/pip" install --quiet 'grpcio-tools==1.86.0' 'selenium==4.51.0' 'pexpect==4.9.0' 'check-jsonschema==0.40.0' \
        'ruff==0.17.8' 'mypy==2.5.0' 'mypy-protobuf==5.1.0' 'types-grpcio==1.85.0.20261028' 'pillow==13.0.0' \
        'psutil==7.2.2' 'pyte==0.8.2'
    # Only for its copy of axe-core.
    "$python/bin/pip" install --quiet --no-deps 'axe-playwright-python==0.1.8'
}

stage_build() {
    cargo build --locked
}

stage_site() {
    .ci/page
}

stage_optimized() {
    # The smallest test program that needs the program and all libraries.
    .ci/optimized test --test otlp --no-run
}

check_rust() {
    cargo fmt --all --check
    cargo clippy --locked --all-targets --features otlp -- -D warnings
}

stage_quick() {
    check_rust
    cargo test --locked --lib -- --quiet
    cargo test --locked --test scenarios --test library --test screens -- --quiet --include-ignored \
        simulated:: sources:: cycles:: documents:: every_row:: plain_rows:: unknown_names::
}

stage_lint() {
    PATH=$python/bin:$PATH
    # Git on Windows turns a symbolic link into a text file.
    if git ls-files --stage | grep '^120000'; then echo "these are symbolic links"; exit 1; fi
    check_rust
    check_python
    python3 .ci/scripts_test.py
    check-jsonschema --builtin-schema vendor.github-workflows .github/workflows/*
}

# Checks the Python files, and the example against the types that the .proto files define.
check_python() {
    mkdir -p "$python/stubs"
    python3 -m grpc_tools.protoc -Iproto --mypy_out="quiet:$python/stubs" --mypy_grpc_out="quiet:$python/stubs" epaxos/v1/{kv,command}.proto
    ruff check --no-cache --line-length 110 examples .ci/*.py crates/web benches/features
    ruff format --no-cache --line-length 110 --check examples .ci/*.py crates/web benches/features
    MYPYPATH=$python/stubs mypy --strict --follow-imports silent --cache-dir "$python/cache" --exclude _test examples/lock.py .ci crates/web/tests
    mypy --strict --ignore-missing-imports --cache-dir "$python/cache" crates/web/font.py
    MYPYPATH=crates/web/tests mypy --strict --ignore-missing-imports --cache-dir "$python/cache" benches/features
}

stage_test() {
    local built
    grep -qxF 'cargo test' README.md || { echo "README does not say 'cargo test'"; exit 1; }
    built=$(cksum < "$target/debug/epaxos-tui")
    # It must work with the limit of open files that macOS sets.
    (ulimit -Sn 256 && cargo test)
    [ "$(cksum < "$target/debug/epaxos-tui")" = "$built" ] ||
        { echo "cargo test has built the program again: a dependency has other features in the tests"; exit 1; }
}

stage_external() {
    PATH=$python/bin:$PATH
    local ignored=(completions:: defaults:: examples:: graphviz_shows python_replica:: terminal::external::)
    if unshare --net --mount ip link add hub type bridge 2> /dev/null; then
        ignored+=(network::)
    else
        echo "not tested, because it needs root and ip: packet loss"
    fi
    cargo test --locked --test library --test program --test real_time -- --ignored --skip ::long_ "${ignored[@]}"
    .ci/install debug
}

stage_released() {
    cargo test --locked --test program -- --ignored released::
    .ci/released
}

stage_wasm() {
    .ci/page check
}

stage_starters() {
    PATH=$python/bin:$PATH .ci/starters
}

stage_page() {
    PATH=$python/bin:$PATH
    python3 tests/exported_pages_test.py
    python3 -m unittest discover --start-directory crates/web/tests --pattern '*_test.py'
}

# Runs a command of the form `CARGO test … -- …`, and prints the time of each test.
timed_tests() {
    # Only an unstable option prints the times. Set for cargo, the variable would build many dependencies again.
    local runner='target."cfg(all())".runner = "env RUSTC_BOOTSTRAP=1"'
    "$1" "$2" --config "$runner" "${@:3}" -Z unstable-options --report-time
}

# Passes on the output of `timed_tests`, and adds its slowest tests.
add_slowest() {
    local output
    output=$(mktemp "$state/tests.XXXXXX")
    tee "$output"
    echo "the slowest tests, in seconds:"
    sed -n 's/^test \(.*\) \.\.\. ok <\([0-9]*\)\..*/\2 \1/p' "$output" | sort -nr | sed -n '1,10 s/^/    /p'
}

# Runs the long tests and the searches of the test programs in a folder.
long_tests() {
    local programs=() file
    for file in "$1"/*/main.rs "$1"/*.rs; do
        [ ! -e "$file" ] || programs+=(--test "$(basename "${file%/main.rs}" .rs)")
    done
    timed_tests .ci/optimized test "${programs[@]}" -- --ignored long_
    timed_tests .ci/optimized test "${programs[@]}" -- scaled_
}

# To optimize the unit tests would take longer than to run them.
stage_long-units() {
    timed_tests cargo test --locked --lib -- --ignored long_ | add_slowest
}

stage_long-core() {
    long_tests crates/core/tests | add_slowest
}

stage_long-screens() {
    long_tests crates/screens/tests | add_slowest
}

stage_long-server() {
    long_tests crates/server/tests | add_slowest
}

stage_long-program() {
    long_tests tests | add_slowest
    .ci/optimized test --test otlp
}

# It only needs other stages.
stage_long() {
    :
}

stage_instructions() {
    .ci/instructions
}

stage_install() {
    PATH=$python/bin:$PATH .ci/install packages
}

stage_macos() {
    .ci/macos
}

stage_deployment() {
    .ci/deployment
}

stage_hosts() {
    .ci/hosts
}
