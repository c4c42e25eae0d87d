"""The reference of the Python client, which mkdocstrings makes from the docstrings."""

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import griffe
from mkdocs.config.defaults import MkDocsConfig
from mkdocs.exceptions import PluginError

SOURCES = "api/python"
FIRST_MODULES = (
    "_blocking",
    "_lock",
    "_streams",
    "_values",
    "_results",
    "_receipts",
    "_errors",
    "_bulk",
)

# Signatures name these, but the package does not export them.
PRIVATE_TYPES = [
    "_settings.ClientOptions",
    "_client_streams.Scope",
    "_client_listings.ScanOptions",
    "_client_listings.RangeOptions",
    "_keyspaces.KeyspaceSettings",
    "_arguments.LevelName",
    "_arguments.Durability",
    "_arguments.ValueType",
    "_client_listings.Wants",
    "_replacing.Merge",
]


class BlockingCalls(griffe.Extension):
    """Gives each blocking call the text of its namesake for asyncio, where that is written once."""

    def on_package(self, *, pkg: griffe.Module, **_: Any) -> None:
        for cls in pkg["_blocking"].classes.values():
            if not cls.is_alias:
                for member in list(cls.members.values()):
                    self._complete(pkg, cls, member)

    def _complete(self, pkg: griffe.Module, cls: griffe.Class, member: Any) -> None:
        if found := re.fullmatch(r"_blocking\((.*)\)", str(getattr(member, "value", ""))):
            namesake = pkg[found[1]]
            member = griffe.Function(
                member.name,
                parameters=namesake.parameters,
                returns=namesake.returns,
                lineno=member.lineno,
            )
            cls.set_member(member.name, member)
            # The calls of a session refer to those of its client.
            text = text_of(namesake).replace("; see Async", "; see ")
        elif found := re.match(r".*; see (Async\w+\.\w+)\.", text_of(member)):
            text = text_of(pkg[found[1]]) + text_of(member)[found.end() :]
        else:
            return
        member.docstring = griffe.Docstring(text, parent=member, parser="google")


def text_of(item: griffe.Object | griffe.Alias) -> str:
    return item.docstring.value if item.docstring else ""


def configure(config: MkDocsConfig, root: Path) -> None:
    handler = config.plugins["mkdocstrings"].config["handlers"]["python"]
    handler["paths"] = [str(root / SOURCES)]
    handler["options"]["extensions"] = [f"{__file__}:BlockingCalls"]


def _undocumented(package: griffe.Object | griffe.Alias, names: list[str]) -> Iterator[str]:
    for name in names:
        item = package[name]
        if not text_of(item):
            yield name
        for member in item.all_members.values() if item.is_class else ():
            is_call = member.is_function or "property" in member.labels
            if is_call and not member.name.startswith("_") and not text_of(member):
                yield f"{name}.{member.name}"


def _entry(package: griffe.Object | griffe.Alias, name: str) -> str:
    entry = f"\n::: parley.{name}\n"
    if name in ("AsyncClient", "AsyncSession"):
        # mkdocstrings would put the inherited calls before `get` and `put`.
        classes = [package[name], *package[name].mro()]
        calls = {call: None for cls in classes for call in cls.members if not call.startswith("_")}
        entry += f"    options:\n      show_bases: false\n      members: [{', '.join(calls)}]\n"
    return entry


def _entries(root: Path, is_async: bool) -> str:
    extensions = griffe.load_extensions(BlockingCalls())
    package = griffe.load("parley", search_paths=[root / SOURCES], extensions=extensions)
    names = [str(name) for name in package.exports or ()] + PRIVATE_TYPES
    if missing := list(_undocumented(package, names)):
        raise PluginError(f"In {SOURCES}/parley, these need a docstring: {', '.join(missing)}.")

    def place(name: str) -> tuple[bool, int, int]:
        """The client comes first, and the rest stays together as its modules have it."""
        item = package[name]
        item = item.final_target if item.is_alias else item
        modules = [*FIRST_MODULES, item.module.name]
        return not name.endswith("Client"), modules.index(item.module.name), item.lineno

    chosen = [name for name in names if name.startswith("Async") == is_async]
    return "".join(_entry(package, name) for name in sorted(chosen, key=place))


def blocking_page(root: Path) -> str:
    return (
        "# Python reference\n\n[The Python client](../use/python.md) introduces these calls. "
        "[Those for asyncio](asyncio.md) have the same arguments, results and exceptions.\n"
    ) + _entries(root, is_async=False)


def asyncio_page(root: Path) -> str:
    return (
        "# Python reference for asyncio\n\nThe arguments, results and exceptions of these calls "
        "are in the [Python reference](python.md).\n"
    ) + _entries(root, is_async=True)
