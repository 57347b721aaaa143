"""The ways in which users reach the monitor, and what its processes cost. Needs Linux."""

import os
import re
import subprocess
import sys
import time
from abc import ABC, abstractmethod
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

import pexpect
import psutil
import pyte

sys.path.append(str(Path(__file__).resolve().parents[2] / "crates/web/tests"))
from page_visitor import DESKTOP, Visitor

# In seconds.
PATIENCE = 120
GLANCE = 0.25
# A monitor that takes less of a core has finished its work.
IDLE_SHARE = 0.1


class Cost(NamedTuple):
    seconds: float
    megabytes: float


class Build(NamedTuple):
    target: Path

    @property
    def program(self) -> str:
        return str(self.target / "debug/epaxos-tui")

    @property
    def site(self) -> Path:
        return self.target / "page/site"


class Failure(Exception):
    """A feature has not delivered its result."""


def environment(folder: Path) -> dict[str, str]:
    homes = {"XDG_STATE_HOME": str(folder), "XDG_CONFIG_HOME": str(folder)}
    return {**os.environ, **homes, "TERM": "xterm-256color", "LANG": "C.UTF-8"}


def run_command(build: Build, folder: Path, arguments: str) -> Cost:
    # A child inherits the peak memory of its parent, unless it is small like `time`.
    report = folder / "time.txt"
    timed = ["/usr/bin/time", "--format=%U %S %M", f"--output={report}", "timeout", "-sKILL", str(PATIENCE)]
    ended = subprocess.run(
        [*timed, build.program, *arguments.split()],
        cwd=folder,
        env=environment(folder),
        input=b"quit\n",
        stdout=subprocess.DEVNULL,
        stderr=subprocess.PIPE,
        check=False,
    )
    if ended.returncode != 0:
        raise Failure(ended.stderr.decode()[-200:] or "timeout")
    user, system, kilobytes = map(float, report.read_text().split())
    return Cost(user + system, kilobytes / 1e3)


class Monitor(ABC):
    """A running monitor of five replicas."""

    @abstractmethod
    def processes(self) -> list[psutil.Process]: ...

    @abstractmethod
    def enter(self, line: str) -> None: ...

    @abstractmethod
    def text(self) -> str:
        """Returns what the user sees since the last line."""

    @abstractmethod
    def close(self) -> None: ...

    def watch(self, seconds: float) -> None:
        time.sleep(seconds)

    def seconds(self) -> float:
        return sum(sum(process.cpu_times()[:2]) for process in self.processes())

    def begin(self) -> float:
        """Resets the peak of the memory, and returns the CPU time so far."""
        for process in self.processes():
            Path(f"/proc/{process.pid}/clear_refs").write_text("5")
        return self.seconds()

    def peak_megabytes(self) -> float:
        statuses = "".join(Path(f"/proc/{process.pid}/status").read_text() for process in self.processes())
        return max(map(int, re.findall(r"VmHWM:\s*(\d+)", statuses)), default=0) / 1e3

    def cost_since(self, seconds: float) -> Cost:
        return Cost(self.seconds() - seconds, self.peak_megabytes())

    def finish(self, result: str) -> None:
        """Waits until the monitor is idle, and shows a match of this pattern."""
        deadline = time.monotonic() + PATIENCE
        while time.monotonic() < deadline:
            before = self.seconds()
            self.watch(GLANCE)
            if self.seconds() - before <= GLANCE * IDLE_SHARE and re.search(result, self.text()):
                return
        raise Failure("timeout")


class Screen(Monitor):
    def __init__(self, build: Build, folder: Path) -> None:
        self.cells = pyte.Screen(120, 40)
        self.parser = pyte.Stream(self.cells)
        self.child = pexpect.spawn(
            build.program, cwd=str(folder), env=environment(folder), dimensions=(40, 120), encoding="utf-8"
        )
        self.child.delaybeforesend = None
        self.process = psutil.Process(self.child.pid)
        self.unparsed: list[str] = []

    def processes(self) -> list[psutil.Process]:
        return [self.process]

    def enter(self, line: str) -> None:
        self.child.send(line + "\r")
        self.watch(0.02)

    def watch(self, seconds: float) -> None:
        # The monitor would wait for a terminal that does not read.
        end = time.monotonic() + seconds
        while (left := end - time.monotonic()) > 0:
            with suppress(pexpect.TIMEOUT):
                self.unparsed.append(self.child.read_nonblocking(1 << 16, left))

    def text(self) -> str:
        self.parser.feed("".join(self.unparsed))
        self.unparsed.clear()
        return "\n".join(self.cells.display)

    def slowest_key(self, seconds: float) -> Cost:
        """Types for a while. Returns the longest CPU time of the screen's thread before a key appeared."""
        clock = Path(f"/proc/{self.process.pid}/schedstat")
        end = time.monotonic() + seconds
        slowest = 0
        self.child.send("put x ")
        self.begin()
        while time.monotonic() < end:
            self.unparsed.clear()
            before = int(clock.read_text().split()[0])
            self.child.send("§")
            while not any("§" in text for text in self.unparsed):
                if time.monotonic() > end + PATIENCE / 4:
                    raise Failure("timeout")
                self.watch(0.002)
            slowest = max(slowest, int(clock.read_text().split()[0]) - before)
            self.child.send("\x7f")
            # Frames follow an input more quickly for a while, which is not the usual state.
            self.watch(0.4)
        return Cost(slowest / 1e9, self.peak_megabytes())

    def terminate(self) -> Cost:
        """Sends SIGTERM, and returns the cost from there to the end."""
        before = self.begin()
        cost = self.cost_since(before)
        self.process.terminate()
        deadline = time.monotonic() + PATIENCE / 4
        with suppress(pexpect.EOF, psutil.NoSuchProcess, FileNotFoundError):
            while time.monotonic() < deadline:
                cost = Cost(*map(max, cost, self.cost_since(before)))
                self.watch(0.01)
            raise Failure("timeout")
        return cost

    def close(self) -> None:
        with suppress(psutil.NoSuchProcess):
            self.process.kill()
        self.child.close()


class Pipe(Monitor):
    def __init__(self, build: Build, folder: Path) -> None:
        self.output = folder / "output.txt"
        self.read_to = 0
        with self.output.open("wb") as output:
            self.process = psutil.Popen(
                [build.program],
                cwd=folder,
                env=environment(folder),
                stdin=subprocess.PIPE,
                stdout=output,
                stderr=output,
            )

    def processes(self) -> list[psutil.Process]:
        return [self.process]

    def enter(self, line: str) -> None:
        self.read_to = self.output.stat().st_size
        assert self.process.stdin
        self.process.stdin.write(line.encode() + b"\n")
        self.process.stdin.flush()

    def finish(self, result: str) -> None:
        # Each line waits for the one before it, so this one marks their end.
        start = self.read_to
        self.enter("filter")
        super().finish("clients show all")
        self.read_to = start
        if not re.search(result, self.text()):
            raise Failure(self.text()[-200:])

    def text(self) -> str:
        return self.output.read_bytes()[self.read_to :].decode()

    def close(self) -> None:
        self.process.kill()
        self.process.wait()


class Page(Monitor):
    def __init__(self, build: Build, _folder: Path) -> None:
        self.visitor = Visitor(build.site)
        self.visitor.use(DESKTOP)
        self.visitor.open("#replicas=5")
        # The page alone begins in slow motion.
        self.visitor.enter("slow off")
        children = psutil.Process(self.visitor.browser.service.process.pid).children(recursive=True)
        self.renderers = [child for child in children if "--type=renderer" in " ".join(child.cmdline())]

    def processes(self) -> list[psutil.Process]:
        return [renderer for renderer in self.renderers if renderer.is_running()]

    def enter(self, line: str) -> None:
        self.visitor.enter(line)

    def text(self) -> str:
        return self.visitor.screen()

    def close(self) -> None:
        self.visitor.leave()
