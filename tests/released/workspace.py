"""Joins rustdoc's JSON of the library and of its internal crates, as if they were one crate."""

from collections.abc import Callable
from typing import Any

Json = Any

# The keys whose numbers are ids of items. Each crate has its own ids.
ID_KEYS = {"id", "items", "impls", "fields", "variants", "tuple"}


def replace_ids(value: Json, new_id: Callable[[int], str], key: str = "") -> Json:
    if isinstance(value, dict):
        return {name: replace_ids(inner, new_id, name) for name, inner in value.items()}
    if isinstance(value, list):
        return [replace_ids(inner, new_id, key) for inner in value]
    return new_id(value) if isinstance(value, int) and key in ID_KEYS else value


def name_of(crate: Json) -> str:
    return crate["index"][str(crate["root"])]["name"]


def with_shared_ids(crate: Json, members: set[str]) -> Json:
    """An item with a path gets an id that is the same in all crates."""

    def new_id(number: int | str) -> str:
        summary = crate["paths"].get(str(number))
        if summary is None or summary["path"][0] not in members:
            return f"{name_of(crate)} {number}"
        return f"{summary['kind']} {'::'.join(summary['path'])}"

    paths = {
        new_id(number): summary | {"crate_id": 0} if summary["path"][0] in members else summary
        for number, summary in crate["paths"].items()
    }
    index = {new_id(number): replace_ids(item, new_id) for number, item in crate["index"].items()}
    return {"root": new_id(crate["root"]), "index": index, "paths": paths}


def hide_internal_members(index: Json) -> None:
    """In an internal crate, `#[doc(hidden)]` marks a member that only the workspace uses."""
    for item in index.values():
        if {"other": "#[doc(hidden)]"} in item["attrs"]:
            item["visibility"] = "crate"


def join_crates(crates: list[Json]) -> Json:
    """The first crate is the library."""
    members = {name_of(crate) for crate in crates}
    library, *internal = (with_shared_ids(crate, members) for crate in crates)
    for crate in internal:
        hide_internal_members(crate["index"])
        library["index"] |= crate["index"]
        library["paths"] |= crate["paths"]
    return library
