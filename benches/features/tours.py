"""What the benchmark does. A tour uses several features in turn, and yields the cost of each."""

import json
from collections.abc import Callable, Iterator
from pathlib import Path
from random import Random
from typing import NamedTuple

from interfaces import Build, Cost, Monitor, Page, Pipe, Screen, run_command

Costs = Iterator[tuple[str, Cost]]


class Visit(NamedTuple):
    """The input of a tour."""

    build: Build
    folder: Path
    random: Random
    size: int


def use(monitor: Monitor, lines: list[str], result: str = "") -> Cost:
    before = monitor.begin()
    for line in lines:
        monitor.enter(line)
    monitor.finish(result)
    return monitor.cost_since(before)


def watch(monitor: Monitor, lines: list[str]) -> Cost:
    """Returns the cost of one second of what the lines have started."""
    for line in lines:
        monitor.enter(line)
    monitor.watch(2)
    before = monitor.begin()
    monitor.watch(8)
    cost = monitor.cost_since(before)
    return cost._replace(seconds=cost.seconds / 8)


def bursts(visit: Visit) -> list[str]:
    """Returns ten bursts with `size` writes in all."""
    return [
        f"burst {visit.size // 10} keys={visit.random.randint(5, 40)} conflict={visit.random.randint(0, 50)}"
        for _ in range(10)
    ]


def puts(visit: Visit) -> list[str]:
    return [f"put k{visit.random.randrange(20)} {value}" for value in range(visit.size)]


def write(monitor: Monitor, visit: Visit) -> Cost:
    return use(monitor, [*bursts(visit), "settle", "put last 1"], "put last 1 = ")


def after_writes(monitor: Monitor, visit: Visit) -> Costs:
    yield "the writes", write(monitor, visit)
    yield "why", use(monitor, [f"why R1.{visit.size // 10}"], "Why ")
    views = ["clients", "graph", "metrics", "logs", "trace"]
    if not isinstance(monitor, Pipe):
        views += ["space-time", "store", "checks", "stage"]
    yield "all views", use(monitor, [*views, "overview"])
    for name in [
        "html",
        "history",
        "shiviz",
        "mermaid",
        "dot",
        "svg",
        "trace",
        "recording",
        "script",
        "rust",
    ]:
        yield f"export {name}", use(monitor, [f"export {name} {name}.out"], rf"{name}\.out")
    yield "save", use(monitor, ["save kept.json"], r"kept\.json")
    yield "the first back", use(monitor, ["back"])
    yield "goto the middle", use(monitor, [f"goto #{visit.size * 4}"])
    yield "what-if", use(monitor, ["what-if crash R1"], "is the run with this change")
    yield "compare", use(monitor, ["compare"], "whole run")
    yield "export comparison", use(monitor, ["export comparison both.html"], r"both\.html")


def search(monitor: Monitor, visit: Visit) -> Costs:
    write(monitor, visit)
    use(monitor, ["pause", "put x 1 @R0", "put x 2 @R4", "put x 3 @R2"])
    yield "find", use(monitor, ["find path=slow"], "found in")


def calm_load(monitor: Monitor, visit: Visit) -> Costs:
    yield "a second of load, conflict=20", watch(monitor, [f"load {visit.size}/s conflict=20"])


def slow_load(monitor: Monitor, visit: Visit) -> Costs:
    yield "a second of slow, conflict=80", watch(monitor, ["slow", f"load {visit.size}/s conflict=80"])


def heavy_load(monitor: Monitor, visit: Visit) -> Costs:
    assert isinstance(monitor, Screen)
    monitor.enter(f"load {visit.size}/s conflict=50")
    yield "the slowest key, conflict=50", monitor.slowest_key(20)
    yield "SIGTERM after that", monitor.terminate()


def interrupted_burst(monitor: Monitor, visit: Visit) -> Costs:
    assert isinstance(monitor, Screen)
    monitor.enter(f"burst {visit.size}")
    monitor.watch(0.5)
    yield "SIGTERM during a burst", monitor.terminate()


def without_majority(monitor: Monitor, visit: Visit) -> Costs:
    use(monitor, ["crash R2", "crash R3", "crash R4"])
    yield "puts without a majority", use(monitor, [*puts(visit), "pause"])


def behind_a_gap(monitor: Monitor, visit: Visit) -> Costs:
    use(monitor, ["hold instance=R4.0 !kind=PreAccept", "put hot 0 @R4", f"burst {visit.size} conflict=100"])
    yield "a put behind waiting writes", use(monitor, ["put hot 1"])


def unknown_word(monitor: Monitor, visit: Visit) -> Costs:
    word = "".join(visit.random.choices("abcdefghij", k=visit.size))
    yield "an unknown word", use(monitor, [word], "Error")


def scripts(visit: Visit) -> Costs:
    (visit.folder / "writes.txt").write_text("\n".join([*bursts(visit), "settle"]))
    (visit.folder / "puts.txt").write_text("\n".join(puts(visit)))
    for name, arguments in [
        ("run, with puts", "run puts.txt"),
        ("run --json --check", "run writes.txt --json --check"),
        ("run --record --trace", "run writes.txt --record run.json --trace trace.jsonl"),
        ("run --data", "run writes.txt --data data"),
        ("film", "film writes.txt --output film.svg"),
    ]:
        yield name, run_command(visit.build, visit.folder, arguments)


def commands(visit: Visit) -> Costs:
    (visit.folder / "writes.txt").write_text("\n".join([*bursts(visit), "settle"]))
    run_command(visit.build, visit.folder, "run writes.txt --record run.json --trace trace.jsonl")
    run_command(visit.build, visit.folder, "run writes.txt --data data")
    (visit.folder / "log.json").write_text(json.dumps(committed_log(visit)))
    first_seed = visit.random.randrange(10**6)
    for name, arguments in [
        ("check", "check trace.jsonl"),
        ("replay", "replay run.json"),
        ("replay --check", "replay run.json --check"),
        ("replay --live", "replay run.json --live"),
        ("data", "data data"),
        ("order", "order log.json"),
        ("sim, a run for ten writes", f"sim --seeds {first_seed}..{first_seed + visit.size // 10}"),
        ("bench --virtual", f"bench --virtual --delay 50ms --duration {visit.size * 3}ms"),
    ]:
        yield name, run_command(visit.build, visit.folder, arguments)


def committed_log(visit: Visit) -> list[dict[str, object]]:
    last = visit.size // 5 - 1
    return [
        {
            "instance": f"R{row}.{slot}",
            "seq": slot,
            "deps": [min(slot + visit.random.randint(-1, 1), last) for _ in range(5)],
            "command": {"put": [f"k{visit.random.randrange(3)}", "1"]},
        }
        for slot in range(last + 1)
        for row in range(5)
    ]


class Tour(NamedTuple):
    interface: str
    # The usual size, and what it counts.
    size: int
    unit: str
    run: Callable[[Visit], Costs]
    name: str


def in_monitor(
    tour: Callable[[Monitor, Visit], Costs], size: int, unit: str, *kinds: type[Screen | Pipe | Page]
) -> Iterator[Tour]:
    for kind in kinds:

        def run(visit: Visit, kind: type[Screen | Pipe | Page] = kind) -> Costs:
            monitor = kind(visit.build, visit.folder)
            try:
                monitor.finish("")
                yield from tour(monitor, visit)
            finally:
                monitor.close()

        yield Tour(kind.__name__.lower(), size, unit, run, tour.__name__)


TOURS = [
    *in_monitor(after_writes, 200, "writes", Screen, Pipe, Page),
    *in_monitor(search, 50, "writes", Screen, Pipe, Page),
    *in_monitor(calm_load, 5, "per second", Screen, Pipe, Page),
    *in_monitor(slow_load, 3, "per second", Screen, Page),
    *in_monitor(heavy_load, 100, "per second", Screen),
    *in_monitor(interrupted_burst, 10_000, "writes", Screen),
    *in_monitor(without_majority, 250, "puts", Pipe),
    *in_monitor(behind_a_gap, 100, "writes", Screen, Pipe),
    *in_monitor(unknown_word, 100_000, "bytes", Pipe),
    Tour("script", 200, "writes", scripts, "scripts"),
    Tour("command", 200, "writes", commands, "commands"),
]
