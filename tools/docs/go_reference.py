"""The reference of the library for Go, made of the comments on its exported names."""

import re
from pathlib import Path

import tree_sitter_go
from tree_sitter import Node

import declarations
from declarations import Declaration, comment_above, name_of, signature_of, text_of

SOURCES = "api/go"


def _comment(node: Node) -> str:
    return re.sub(r"\[(\*?[\w.]+)\](?!\w)", r"`\1`", comment_above(node))


def _hide_type_parameters(source: bytes) -> bytes:
    """The grammar has no generic methods, so it gets their type parameters as a comment."""
    return re.sub(rb"(?m)^(func \([^()]*\) \w+)(\[.*?\])(?=\()", rb"\1/*\2*/", source)


def _method_code(node: Node) -> str:
    return re.sub(r"/\*(\[.*?\])\*/", r"\1", signature_of(node), count=1)


def _type_code(spec: Node) -> str:
    """A struct shows its exported fields, with their comments."""
    private_field = r"(?m)(^\t//.*\n)*^\t\*?[a-z].*\n"
    code = re.sub(private_field, "", f"type {text_of(spec)}")
    return re.sub(r"\n+\}$", "\n}", code).replace("{\n}", "{ /* unexported fields */ }")


def _specs(node: Node) -> list[Node]:
    children = [one for child in node.named_children for one in (child, *child.named_children)]
    return [one for one in children if one.type.endswith("_spec") or one.type == "type_alias"]


def page(root: Path) -> str:
    files = [file for file in (root / SOURCES).glob("*.go") if not file.name.endswith("_test.go")]
    nodes = list(declarations.top_level(tree_sitter_go.language(), files, _hide_type_parameters))
    found: dict[str, Declaration] = {}
    for node in nodes:
        if node.type == "function_declaration" and name_of(node)[0].isupper():
            found[name_of(node)] = Declaration(name_of(node), signature_of(node), _comment(node))
        elif specs := [spec for spec in _specs(node) if name_of(spec)[:1].isupper()]:
            name = ", ".join(map(name_of, specs[:2])) + ", …" * (len(specs) > 2)
            code = _type_code(specs[0]) if node.type == "type_declaration" else text_of(node)
            found[name] = Declaration(name, code, _comment(node))
    for node in nodes:
        if node.type == "method_declaration" and name_of(node)[0].isupper():
            receiver = re.findall(r"(\w+)(?:\[.*\])?\)", text_of(node.named_children[0]))[0]
            if receiver in found:
                method = Declaration(name_of(node), _method_code(node), _comment(node))
                found[receiver].members.append(method)
    package = "".join(_comment(node) for node in nodes if node.type == "package_clause")
    introduction = (
        "[The Go library](../use/go.md) introduces these calls.\n\n"
        + declarations.markdown_of(package)
    )
    first = ["Open", "Config", "Client", "Keys", "Session"]
    return declarations.page("Go", introduction, first, list(found.values()))
