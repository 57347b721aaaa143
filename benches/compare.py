#!/usr/bin/env python3
"""Compares the CPU time of two builds of epaxos-tui on a machine whose speed varies.

    benches/compare.py BEFORE AFTER bench --no-batch --duration 6s --warm-up 2s
    benches/compare.py BEFORE AFTER sim --replicas 5 --seeds 0..8000

The programs take turns: one runs while the other is stopped, so both meet the same conditions.
This makes their throughput and latency meaningless, but not their CPU time. The latency must stay far
below the timeouts of the replicas.
"""

import json
import os
import signal
import statistics
import subprocess
import sys
import time

RUNS = 3
# In seconds. Long enough to fill the caches, and too short for a replica to repeat a request.
TURN = 0.04


def take_turns(command, costs):
    """Repeats a command, and yields after each turn. Appends the cost of each run to `costs`."""
    while True:
        with subprocess.Popen([*command, "--json"], stdout=subprocess.PIPE) as process:
            try:
                while True:
                    time.sleep(TURN)
                    os.kill(process.pid, signal.SIGSTOP)
                    _, status, usage = os.wait4(process.pid, os.WUNTRACED)
                    if not os.WIFSTOPPED(status):
                        break
                    yield
                    os.kill(process.pid, signal.SIGCONT)
            finally:
                process.kill()
            if status != 0:
                sys.exit(f"{command[0]} has failed")
            costs.append(cost(json.load(process.stdout), usage))
        yield


def cost(report, usage):
    """Returns the CPU time per command of `bench`, or per run of `sim`, in microseconds."""
    if "measured" in report:
        return report["measured"]["cpu_per_command"]
    return 1e6 * (usage.ru_utime + usage.ru_stime) / report["schedules"]


def main():
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    costs = [], []
    programs = [take_turns([path, *sys.argv[3:]], own) for path, own in zip(sys.argv[1:3], costs)]
    try:
        while min(map(len, costs)) < RUNS:
            for program in programs:
                next(program)
    except OSError as error:
        sys.exit(f"cannot run the program: {error}")
    finally:
        for program in programs:
            program.close()
    before, after = map(statistics.mean, costs)
    print(f"before {before:.1f} µs, after {after:.1f} µs, ratio {after / before:.3f}")


if __name__ == "__main__":
    main()
