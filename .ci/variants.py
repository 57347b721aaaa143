"""Grades tests/variants in the sandbox: each correct one must pass its parts, and each bug must fail its suite.

    python3 .ci/variants.py target/debug/epaxos-tui [--jobs N] [--seed S] [--every K | VARIANT...]

It needs Go with gRPC, as the Go starter does. .ci/go provides them.
"""

import argparse
import csv
import json
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

VARIANTS = Path(__file__).resolve().parents[1] / "tests/variants"

# The suites that a variant with this verdict must pass. Any other verdict is the suite that it must fail.
PASSES = {
    "correct": ["part-a", "part-b", "part-c"],
    # It departs from the assignment in a way that no client and no peer of a graded cluster can notice.
    "tolerated": ["part-a", "part-b", "part-c"],
    "part-b-only": ["part-a", "part-b"],
    "part-a-only": ["part-a"],
    "efficient": ["efficiency"],
}


@dataclass
class Case:
    variant: str
    suite: str
    must_pass: bool


def read_cases(names: list[str], every: int) -> list[Case]:
    with open(VARIANTS / "variants.tsv", encoding="utf-8", newline="") as file:
        rows = list(csv.DictReader(file, delimiter="\t", quoting=csv.QUOTE_NONE))
    if unknown := set(names) - {row["variant"] for row in rows}:
        sys.exit(f"variants.tsv has no {', '.join(sorted(unknown))}")
    chosen = [row for row in rows if row["variant"] in names] if names else rows[::every]
    return [
        Case(row["variant"], suite, row["verdict"] in PASSES)
        for row in chosen
        for suite in PASSES.get(row["verdict"], [row["verdict"]])
    ]


def build(program: Path, folder: Path) -> None:
    """Builds the variants as a student's solution of the Go starter."""
    subprocess.run([program, "grade", "--starter", "go", folder], check=True, stdout=subprocess.DEVNULL)
    for source in VARIANTS.glob("*.go"):
        shutil.copy(source, folder / "replica")
    usage = subprocess.run([folder / "run"], check=False, capture_output=True, text=True).stderr
    if "usage" not in usage:
        sys.exit(usage)


def grade(program: Path, folder: Path, seed: int, case: Case) -> bool:
    """Prints the result of a case. Returns whether it is the right one."""
    start = f"exec {shlex.quote(str(folder / 'run'))} {{id}} {{config}} {case.variant}"
    logs = folder.with_name("logs") / case.variant
    began = time.monotonic()
    command = [str(program), "grade", case.suite, "--json", "--seed", str(seed), "--logs", str(logs)]
    done = subprocess.run([*command, "--submission", f"it={start}"], check=False, capture_output=True)
    report = json.loads(done.stdout)
    tests = [test for test in report.get("expectations", []) if test["verdict"] != "held"]
    first = f"test {tests[0]['line']}: {tests[0]['reason'] or tests[0]['expected']}" if tests else ""
    # Only the length of the chain depends on the speed of the machine.
    short_chains = [test for test in tests if "the chain reached" in test["expected"]]
    is_right = report["passed"] == case.must_pass and not (case.must_pass and tests != short_chains)
    failed = [test["line"] for test in tests]
    print(
        f"{'ok   ' if is_right else 'WRONG'} {case.variant:34} {case.suite:10}",
        f"{time.monotonic() - began:3.0f} s {failed or ''} {report.get('error') or first}"[:300],
        flush=True,
    )
    return is_right


def main() -> None:
    parser = argparse.ArgumentParser(description="Grades the replicas of tests/variants.")
    parser.add_argument("program", type=Path, help="the binary epaxos-tui")
    parser.add_argument("variants", nargs="*", help="the variants to grade; by default all")
    parser.add_argument("--every", type=int, default=1, help="grade only every K-th row of the table")
    parser.add_argument("--jobs", type=int, default=3, help="the number of suites that run at once")
    parser.add_argument("--seed", type=int, default=0, help="the seed of the suites")
    arguments = parser.parse_intermixed_args()
    program = arguments.program.resolve()
    cases = read_cases(arguments.variants, arguments.every)
    with tempfile.TemporaryDirectory() as name, ThreadPoolExecutor(arguments.jobs) as pool:
        folder = Path(name, "lab")
        build(program, folder)
        results = list(pool.map(lambda case: grade(program, folder, arguments.seed, case), cases))
    print(f"{sum(results)} of {len(results)} results are right")
    sys.exit(not all(results))


if __name__ == "__main__":
    main()
