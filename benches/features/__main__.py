"""Times each feature through each interface, at a usual size and at ten times that.

    python3 benches/features target
    python3 benches/features --seed 7 --only 'pipe after_writes' before/target target

It prints a table with the CPU time and the peak memory at both sizes, and the growth of the time.
"""

import argparse
import re
import sys
import tempfile
from pathlib import Path
from random import Random

from interfaces import Build, Cost, Failure
from tours import TOURS, Tour, Visit

# The clocks of processes count in hundredths, so the growth of a shorter time means nothing.
SECONDS_MIN = 0.03


def measure(tour: Tour, build: Build, seed: int, size: int) -> dict[str, Cost]:
    """Returns the cost of each feature, up to the first one that fails."""
    costs = {}
    with tempfile.TemporaryDirectory() as folder:
        try:
            for feature, cost in tour.run(Visit(build, Path(folder), Random(seed), size)):
                costs[feature] = cost
        except Failure as failure:
            where = f"{tour.interface} {tour.name}, size {size}, {build.target}"
            print(f"{where}, after {len(costs)} features: {failure}", file=sys.stderr)
    return costs


def cells(usual: Cost | None, large: Cost | None) -> list[str]:
    def pair(field: str, digits: int) -> str:
        return " → ".join(
            f"{getattr(cost, field):.{digits}f}" if cost else "failed" for cost in (usual, large)
        )

    has_growth = usual and large and usual.seconds >= SECONDS_MIN
    growth = f"{large.seconds / usual.seconds:.1f}" if usual and large and has_growth else ""
    return [pair("seconds", 2), pair("megabytes", 0), growth]


def print_row(row: list[str]) -> None:
    print(f"| {' | '.join(row)} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("targets", nargs="+", type=Path, help="folders with debug/epaxos-tui and page/site")
    parser.add_argument("--seed", type=int, default=0, help="determines the inputs")
    parser.add_argument("--only", default="", help="a pattern for the interface and the name of a tour")
    options = parser.parse_args()
    builds = [Build(target.resolve()) for target in options.targets]
    print_row(["feature", "interface", "usual size", *["CPU s", "peak MB", "growth"] * len(builds)])
    print_row(["---", "---", "---", *["---:"] * 3 * len(builds)])
    for tour in TOURS:
        if not re.search(options.only, f"{tour.interface} {tour.name}"):
            continue
        if tour.interface == "page" and not all(build.site.is_dir() for build in builds):
            print(f"page {tour.name} is left out; .ci/page builds the page", file=sys.stderr)
            continue
        sizes = (tour.size, 10 * tour.size)
        results = [[measure(tour, build, options.seed, size) for size in sizes] for build in builds]
        features = dict.fromkeys(feature for result in results for costs in result for feature in costs)
        for feature in features:
            figures = [cells(usual.get(feature), large.get(feature)) for usual, large in results]
            size = f"{tour.size:,} {tour.unit}"
            print_row([feature, tour.interface, size, *(cell for own in figures for cell in own)])


main()
