"""Tests the nightly search with a stand-in for cargo, the runner and the choice of stages, and a checkout with CRLF."""

import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent


def search(minutes, failing="nothing"):
    """Returns the process and its last lines. Cargo fails if its arguments contain `failing`."""
    with tempfile.TemporaryDirectory() as folder:
        cargo = Path(folder, "cargo")
        cargo.write_text(f'#!/bin/sh\ncase "$*" in *"{failing}"*) echo a violation; exit 1;; esac\n')
        cargo.chmod(0o755)
        environment = os.environ | {"PATH": f"{folder}:{os.environ['PATH']}", "MINUTES": str(minutes)}
        command = [ROOT / ".ci/search", "2500", "10"]
        process = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    return process, process.stdout.split(" minutes:\n")[1].splitlines()


STAGES = """
set -euo pipefail
needs() { case $1 in one | two) echo base ;; esac; }
stage_base() { echo did base; }
stage_one() { echo did one; }
stage_two() { echo did two; }
stage_broken() { echo did broken; false; echo did more; }
stage_endless() { sleep 600; }
. .ci/runner.sh
"""


def stages(commands):
    """Returns the process, and what its stages did."""
    command = ["bash", "-c", STAGES + commands]
    process = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False, timeout=60)
    return process, re.findall(r"did (\w+)", process.stdout)


class Stages(unittest.TestCase):
    def test_each_stage_runs_once_after_what_it_needs(self):
        process, done = stages("start two; run one one two two")
        self.assertEqual((process.returncode, done), (0, ["base", "one", "two"]))
        self.assertCountEqual(re.findall(r"(?m)^(\w+) +\d+ +\d+$", process.stdout), [*done, "total"])
        self.assertEqual(
            len(re.findall(r"(?m)^\w+ took \d+ seconds, and \d+ seconds of CPU", process.stdout)), 3
        )

    def test_the_report_counts_in_multiples_of_its_unit(self):
        process, _ = stages('unit=base; printf "base 1 40\\none 2 100\\n" > "$state/times"')
        multiples = re.findall(r"(?m)^(\w+) .* (\d+\.\d+)$", process.stdout)
        self.assertEqual(multiples, [("base", "1.00"), ("one", "2.50"), ("total", "3.50")])

    def test_the_first_failed_command_ends_all_stages(self):
        for background in ["endless", "endless broken"]:
            process, done = stages(f"start {background}; run broken one")
            self.assertEqual((process.returncode, done), (1, ["broken"]))
            self.assertIn("repeat it with: .ci/run broken", process.stderr)

    def test_an_unknown_stage_is_refused_before_any_runs(self):
        command = [ROOT / ".ci/run", "build", "tests"]
        process = subprocess.run(command, capture_output=True, text=True, check=False)
        self.assertEqual((process.returncode, process.stdout), (2, ""))
        self.assertRegex(process.stderr, "(?s)unknown stage 'tests'.*quick")


# These stages only say that they have run. `long` has stages as its work.
STAND_INS = """
for stage in $(compgen -A function stage_); do
    [ "$stage" = stage_long ] || eval "$stage() { echo did ${stage#stage_}; }"
done
"""

PREPARING = {"tools", "build", "site", "optimized"}


class Tiers(unittest.TestCase):
    """Runs .ci/run in a repository of its own."""

    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(ROOT / ".ci", self.folder / ".ci")
        with open(self.folder / ".ci/stages.sh", "a", encoding="utf-8") as stages:
            stages.write(STAND_INS)
        self.write("crates/server/src/old.rs")
        self.git("init")
        self.commit()
        self.git("tag", "base")

    def git(self, *arguments):
        settings = ["-c", "user.name=test", "-c", "user.email=", "-c", "commit.gpgSign=false"]
        subprocess.run(["git", *settings, *arguments], cwd=self.folder, check=True, capture_output=True)

    def commit(self):
        self.git("add", "--all")
        self.git("commit", "--message", "change")

    def write(self, path):
        (self.folder / path).parent.mkdir(parents=True, exist_ok=True)
        (self.folder / path).write_text("text")

    def start(self, *arguments):
        command = [self.folder / ".ci/run", *arguments]
        return subprocess.run(command, capture_output=True, text=True, check=False, timeout=60)

    def done(self, *arguments):
        process = self.start(*arguments)
        self.assertEqual(process.returncode, 0, process.stderr)
        return set(re.findall(r"did (\S+)", process.stdout)) - PREPARING

    def test_the_tiers_are_those_of_the_help_and_have_every_stage(self):
        _, gate, slow, _ = (ROOT / ".ci/run").read_text().split("\nset -")[0].split(":\n#     ")
        gate, slow = (set(re.findall(r"(?m)^(?:#     )?([a-z-]+)  ", it)) for it in [gate, slow])
        defined = set(re.findall(r"(?m)^stage_(\S+)\(", (ROOT / ".ci/stages.sh").read_text()))
        self.assertEqual(self.done(), gate)
        self.assertEqual(self.done("all"), gate | slow)
        self.assertEqual(defined - PREPARING - {"quick", "long"}, gate | slow)
        self.assertEqual(self.done("long"), {stage for stage in slow if stage.startswith("long-")})

    def test_a_change_selects_the_stages_that_can_find_its_faults(self):
        for path, finding, unaffected in [
            ("crates/protocol/src/new.rs", {"long-core", "long-server", "long-program", "page"}, set()),
            (
                "crates/server/src/new.rs",
                {"long-server", "long-program", "hosts"},
                {"long-core", "long-screens"},
            ),
            ("crates/grade/src/new.rs", {"starters", "long-program"}, {"page", "long-server"}),
            ("crates/screens/src/new.rs", {"long-screens", "page"}, {"long-server", "hosts"}),
            ("crates/web/page/new.js", {"page"}, {"starters", "long-program"}),
            ("docs/a page.md", {"long-program"}, {"page"}),
        ]:
            self.write(path)
            done = self.done("changed", "base")
            (self.folder / path).unlink()
            self.assertEqual((finding - done, unaffected & done), (set(), set()), path)

    def test_an_unknown_path_selects_all_slow_stages_and_no_change_none(self):
        self.assertEqual(self.done("changed", "base"), set())
        self.write("crates/new/src/lib.rs")
        self.assertEqual(self.done("changed", "base"), self.done("all") - self.done())

    def test_a_committed_move_counts_under_both_names(self):
        self.write("crates/web/src/lib.rs")
        self.git("mv", "crates/server/src/old.rs", "crates/web/src")
        self.commit()
        self.assertLessEqual({"long-server", "page"}, self.done("changed", "base"))
        self.assertEqual(self.done("changed", "HEAD"), set())

    def test_a_wrong_base_is_refused(self):
        for arguments in [["changed"], ["changed", "absent"], ["changed", "base", "lint"]]:
            process = self.start(*arguments)
            self.assertEqual((process.returncode, process.stdout), (2, ""), arguments)

    def test_each_test_program_has_a_stage_for_its_long_tests(self):
        folders = re.findall(r"(?m)^    long_tests (\S+)", (ROOT / ".ci/stages.sh").read_text())
        with_programs = {it for it in ROOT.glob("crates/*/tests") if any(it.rglob("*.rs"))}
        self.assertEqual({ROOT / folder for folder in folders}, with_programs | {ROOT / "tests"})


class Scripts(unittest.TestCase):
    def test_a_search_reports_all_parts_after_a_failure(self):
        process, results = search(100, failing="--replicas 5 --seeds 1010..")
        self.assertEqual(process.returncode, 1)
        self.assertIn("a violation", process.stdout)
        self.assertEqual(
            results,
            [
                "ok: tests, seed 10",
                "ok: long tests, seed 10",
                "ok: sim --replicas 3, seeds 10..2510",
                "ok: sim --single-acceptor, seeds 10..2510",
                "FAILED: sim --replicas 5, seeds 1010..2010",
                "ok: sim --replicas 7, seeds 10..2510",
                "ok: sim --replicas 9, seeds 10..2510",
                "ok: sim --changes, seeds 10..2510",
                "ok: server, seeds 10..135",
            ],
        )

    def test_a_search_without_time_plays_one_batch_of_each_part(self):
        process, results = search(0)
        self.assertEqual(process.returncode, 0)
        self.assertEqual([line.split()[-1] for line in results[2:]], ["10..1010"] * 6 + ["10..60"])

    def test_only_scripts_for_linux_use_options_that_macos_lacks(self):
        gnu_only = "realpath -|readlink -[em]|sed -i |stat -c|grep -P|nproc|mapfile|--ignore-failed-read"
        exempt = [f":!.ci/{name}" for name in ["starters", "deployment", "hosts", "*.py"]]
        command = ["git", "grep", "-nE", gnu_only, "--", ".ci", "assets/update", "assets/starters", *exempt]
        process = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
        self.assertEqual((process.returncode, process.stdout), (1, ""))

    def test_autocrlf_changes_no_file(self):
        with tempfile.TemporaryDirectory() as folder:
            for value in ["true", "false"]:
                checkout = ["checkout-index", "--all", f"--prefix={folder}/{value}/"]
                subprocess.run(["git", "-c", f"core.autocrlf={value}", *checkout], cwd=ROOT, check=True)
            subprocess.run(["diff", "-qr", "true", "false"], cwd=folder, check=True)


if __name__ == "__main__":
    unittest.main()
