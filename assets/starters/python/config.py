"""Reads the endpoints of the replicas."""

import json


def endpoints(path: str) -> list[str]:
    """Returns "host:port" for each replica in a configuration file, R0 first."""
    with open(path, encoding="utf-8-sig") as file:
        listed = json.load(file)["Replicas"]
    return [f"{replica['Host']}:{replica['Port']}" for replica in listed]
