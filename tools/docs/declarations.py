"""What the references for Go, TypeScript and Java share. Tree-sitter reads their sources, so the
site needs none of their toolchains."""

import html
import re
import textwrap
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from pathlib import Path

from mkdocs.exceptions import PluginError
from tree_sitter import Language, Node, Parser


@dataclass
class Declaration:
    """A public type, call or constant."""

    name: str
    code: str
    comment: str
    """This is plain text, with code in backticks."""
    members: list[Declaration] = field(default_factory=list)


def top_level(
    grammar: object, files: Iterable[Path], adapt: Callable[[bytes], bytes] = bytes
) -> Iterator[Node]:
    """`adapt` rewrites what is newer than the grammar."""
    parser = Parser(Language(grammar))
    for file in sorted(files):
        root = parser.parse(adapt(file.read_bytes())).root_node
        if root.has_error:
            raise PluginError(f"Tree-sitter cannot parse {file}.")
        yield from root.named_children


def text_of(node: Node | None) -> str:
    return (node.text or b"").decode() if node else ""


def name_of(node: Node) -> str:
    return text_of(node.child_by_field_name("name"))


def body_of(node: Node) -> list[Node]:
    body = node.child_by_field_name("body")
    return body.named_children if body else []


def signature_of(node: Node) -> str:
    """Returns the declaration without its body or initial value."""
    rest = node.child_by_field_name("body") or node.child_by_field_name("value")
    text = (node.text or b"")[: rest.start_byte - node.start_byte if rest else None].decode()
    return textwrap.dedent(" " * node.start_point.column + text).rstrip(" =;")


def comment_above(node: Node) -> str:
    """Returns the comments on the lines directly above, without their slashes and stars."""
    lines: list[str] = []
    while (
        (above := node.prev_named_sibling)
        and above.type.endswith("comment")
        and above.end_point.row == node.start_point.row - 1
    ):
        lines[:0] = text_of(node := above).removesuffix("*/").splitlines()
    return "\n".join(re.sub(r"^\s*(//|/\*\*|\*) ?", "", line).rstrip() for line in lines).strip()


def without_tags(comment: str) -> str:
    """Turns the tags of Javadoc and TSDoc into plain paragraphs."""
    for tag, plain in {
        r"\{@(?:code|link)\s+#?((?:[^{}]|\{[^{}]*\})*)\}": r"`\1`",
        r"(?<=\w)#(?=\w)": ".",
        r"(?m)^<p>": "",
        r"(?m)^@param (\S+)": r"\n`\1`:",
        r"(?m)^@throws (\S+)": r"\nThrows `\1`:",
        r"(?m)^@returns?": r"\nReturns",
    }.items():
        comment = re.sub(tag, plain, comment)
    return comment


def markdown_of(comment: str) -> str:
    """Only code in backticks is markup, and the path of a page becomes a link."""
    pieces = re.split(r"(`[^`]*`)", comment.strip())
    pieces[::2] = [re.sub(r"([*\[|])", r"\\\1", html.escape(one, False)) for one in pieces[::2]]
    return re.sub(r"\bdocs/([\w/-]+\.md)", r"[\g<0>](../\1)", "".join(pieces))


def page(language: str, introduction: str, first: list[str], found: list[Declaration]) -> str:
    """Lists the declarations named in `first`, and then the others by the alphabet."""
    place = {name: at for at, name in enumerate(first)}
    blocks, undocumented = [f"# {language} reference", introduction], []
    for outer in sorted(found, key=lambda one: (place.get(one.name, len(first)), one.name.lower())):
        for one in [outer, *outer.members]:
            level, name = ("##", one.name) if one is outer else ("###", f"{outer.name}.{one.name}")
            code = f"```{language.lower()}\n{one.code}\n```"
            blocks += [f"{level} `{name}`", code, markdown_of(one.comment)]
            if not one.comment:
                undocumented.append(name)
    if undocumented:
        raise PluginError(f"In {language}, these need a comment: {', '.join(undocumented)}.")
    return "\n\n".join(blocks) + "\n"
