"""Edits a Collector's configuration as a help of `spanproof collector` spells out."""

from __future__ import annotations

import copy
import re

import yaml


def merge(old, new):
    if not (isinstance(old, dict) and isinstance(new, dict)):
        return new
    return old | {key: merge(old.get(key), value) for key, value in new.items()}


def followed(config, entry):
    """The configuration after the removals and settings in the help of a finding or note."""
    config = copy.deepcopy(config)
    for clause in (entry["help"] or "").split("; "):
        if removal := re.match("remove (.+) from the pipelines", clause):
            remove_processors(config, removal[1].split(", "))
        elif clause.startswith("set "):
            apply_settings(config, entry["component"], clause)
    return config


def remove_processors(config, names):
    for pipeline in config["service"]["pipelines"].values():
        pipeline["processors"] = [one for one in pipeline["processors"] if one not in names]


def apply_settings(config, component, clause):
    """`clause` is "set KEY: VALUE and …", for that component unless it names others."""
    spelt = clause.replace(" to a file_storage extension", ": file_storage")
    settings, _, names = spelt[4:].split(" (since")[0].partition(" on ")
    role = "receivers" if names == "the receiver" else "exporters"
    for name in re.findall(r"(\S+) \(line", names) or [component]:
        section = config[role] if name in config[role] else config["processors"]
        for path, value in (one.split(": ", 1) for one in settings.split(" and ")):
            edit = yaml.safe_load(value)
            for key in reversed(path.split(".")):
                edit = {key: edit}
            section[name] = merge(section[name], edit)
