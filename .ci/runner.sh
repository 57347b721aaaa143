# shellcheck shell=bash
# Runs each stage once, in the foreground or in the background, and reports the times.
#
# A stage is a function `stage_NAME`. `needs NAME` prints the stages that come before it.

state=$(mktemp -d)
current=

# Runs stages that have not run yet, and waits for those that `start` has begun. Exits if one fails.
run() {
    local name status
    for name in "$@"; do
        if [ -e "$state/$name.done" ]; then
            continue
        elif [ -e "$state/$name.pid" ]; then
            current=$name
            status=0
            wait "$(cat "$state/$name.pid")" || status=$?
            rm "$state/$name.pid"
            cat "$state/$name.log"
            [ "$status" = 0 ] || exit "$status"
        else
            # shellcheck disable=SC2046 # One word for each stage.
            run $(needs "$name")
            current=$name
            timed "$name"
        fi
        touch "$state/$name.done"
    done
}

# Begins stages in the background, with a low priority. `run` prints their output.
start() {
    local name
    for name in "$@"; do
        # shellcheck disable=SC2046 # One word for each stage.
        run $(needs "$name")
        # With a process group of its own, all of a stage can be slowed down or ended.
        set -m
        timed "$name" < /dev/null > "$state/$name.log" 2>&1 &
        set +m
        echo $! > "$state/$name.pid"
        renice -n 10 -g $! > /dev/null 2>&1 || true
    done
}

# In a subshell, `time` counts no other stage that ends meanwhile.
timed() (
    printf '== %d:%02d %s\n' $((SECONDS / 60)) $((SECONDS % 60)) "$1"
    # If the stage fails, the shell prints this line.
    TIMEFORMAT='%0R real, %0U user, %0S system'
    { time "stage_$1" 2>&3 3>&-; } 3>&2 2> "$state/$1.time"
    read -r seconds _ user _ system _ < "$state/$1.time"
    echo "$1 $seconds $((user + system))" >> "$state/times"
    echo "$1 took $seconds seconds, and $((user + system)) seconds of CPU time"
)

finish() {
    local status=$?
    local file
    for file in "$state"/*.pid; do
        [ ! -e "$file" ] || kill -- "-$(cat "$file")" 2> /dev/null || true
    done
    wait
    [ ! -e "$state/times" ] || report
    [ "$status" = 0 ] || [ -z "$current" ] || echo "failed; repeat it with: .ci/run $current" >&2
    rm -r "$state"
}
trap finish EXIT

# The processor explains most differences between two runs, so times also count in multiples of the stage `unit`.
report() {
    awk -v unit="${unit:-}" -v elapsed="$SECONDS" '
        function row(name, seconds, cpu) {
            printf "%-14s%10d%14d", name, seconds, cpu
            print(cpu_of[unit] ? sprintf("%14.2f", cpu / cpu_of[unit]) : "")
        }
        { names[NR] = $1; seconds_of[$1] = $2; cpu_of[$1] = $3; total += $3 }
        END {
            printf "\n%-14s%10s%14s", "stage", "seconds", "CPU seconds"
            print(cpu_of[unit] ? sprintf("%14s", "x " unit) : "")
            for (line = 1; line <= NR; line++) row(names[line], seconds_of[names[line]], cpu_of[names[line]])
            row("total", elapsed, total)
        }
    ' "$state/times"
    echo "on $(getconf _NPROCESSORS_ONLN) cores$(sed -n '/^model name/ { s/.*:/ of/p; q; }' /proc/cpuinfo 2> /dev/null)"
}
