"""Tests the nightly search with a stand-in for cargo, the runner of stages, and a checkout that asks for CRLF."""

import os
import re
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
        self.assertCountEqual(re.findall(r"(?m)^(\w+) +\d+ +\d+$", process.stdout), done)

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

    def test_the_workflow_has_every_usual_stage(self):
        usual = re.findall(r"(?m)^    run ([a-z ]+)$", (ROOT / ".ci/run").read_text())
        jobs = re.search(r"stages: \[(.*)\]", (ROOT / ".github/workflows/ci.yml").read_text())[1]
        self.assertCountEqual(" ".join(usual).split(), re.findall(r"\w+", jobs))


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
