"""The checks of the site's build, on small trees with planted mistakes."""

import logging
import re
import shutil
import tempfile
import unittest
from pathlib import Path
from types import ModuleType

import cpp_reference
import go_reference
import java_reference
import python_reference
import typescript_reference
from make_site import build
from mkdocs.exceptions import MkDocsException

ROOT = Path(__file__).resolve().parents[2]
CONTENTS = "# Manual\n\n| part | pages |\n|---|---|\n| Use | [a](use/a.md), [b](b/README.md) |\n"
TREE = {
    "../README.md": "# Home\n",
    "README.md": CONTENTS,
    "use/a.md": "# A\n\n[source](../../examples/x.py)\n\n| a |\n|---|\n| `on\\|off` |\n",
    "b/README.md": "# B\n\n[c](c.md#its-ttl_ms)\n",
    "b/c.md": "# C\n\n## It's `ttl_ms`\n",
    "../examples/x.py": 'print("```", "<b>")\n',
}


class TreeTest(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def plant(self, path: str, old: str, new: str) -> None:
        text = (self.root / path).read_text()
        self.assertIn(old, text)
        (self.root / path).write_text(text.replace(old, new, 1))


class PagesTest(TreeTest):
    def build(self, changes: dict[str, str]) -> None:
        for path, text in (TREE | changes).items():
            file = (self.root / "docs" / path).resolve()
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(text)
        build(self.root, self.root / "site", libraries=[])

    def complaints(self, changes: dict[str, str]) -> str:
        with (
            self.assertLogs("mkdocs", logging.INFO) as logs,
            self.assertRaises(MkDocsException) as raised,
        ):
            self.build(changes)
        warnings = [one.getMessage() for one in logs.records if one.levelno >= logging.WARNING]
        return "\n".join([*warnings, raised.exception.message])

    def test_a_sound_tree_is_built_and_a_linked_source_gets_a_page(self) -> None:
        self.build({})
        page = (self.root / "site/docs/use/a.html").read_text()
        self.assertIn('href="../../examples/x.py.html"', page)
        self.assertIn("<code>on|off</code>", page)
        self.assertIn("&lt;b&gt;", (self.root / "site/examples/x.py.html").read_text())
        self.assertEqual((self.root / "site/examples/x.py").read_text(), TREE["../examples/x.py"])

    def test_a_linked_folder_gets_a_list_of_its_files(self) -> None:
        self.build(
            {
                "use/a.md": "# A\n\n[one](../../examples/app), [the same](../../examples/app/)\n",
                "../examples/app/templates/form.html": '<a href="{{ url }}">a</a>',
                "../examples/app/__pycache__/app.pyc": "",
            }
        )
        page = (self.root / "site/docs/use/a.html").read_text()
        self.assertEqual(page.count('href="../../examples/app.html"'), 2)
        listed = re.findall(r'href="(app/.*?)"', (self.root / "site/examples/app.html").read_text())
        self.assertEqual(listed, ["app/templates/form.html.html"])

    def test_a_page_outside_the_navigation_is_named_even_if_another_links_to_it(self) -> None:
        said = self.complaints({"use/new.md": "# New\n", "use/a.md": "[n](new.md)"})
        self.assertRegex(said, "lacks .*use/new.md. Add a link .* docs/README.md")

    def test_each_mistake_in_a_page_is_named(self) -> None:
        mistakes = {
            "[a](gone.md)": "gone.md",
            "[a](../../examples/gone.py)": "gone.py",
            "[a](../b/c.md#gone)": "#gone",
            "[a](../../gone/)": "gone/",
            "![a](https://pictures.invalid/a.png)": "from another host",
            "```mermaid\nflowchart LR\n```": "Mermaid",
            "1. one\n\n   more\n\n2. two": "2 <ol> for 1",
        }
        said = self.complaints({"use/a.md": "\n\n".join(["# A", *mistakes])})
        for expected in mistakes.values():
            self.assertRegex(said, f"use/a.md.*{re.escape(expected)}")

    def test_dead_links_in_html_are_found_too(self) -> None:
        page = '# A\n\n<a href="../b/c.html#gone">a</a> <img src="gone.png">\n'
        said = self.complaints({"use/a.md": page})
        self.assertIn("c.html#gone", said)
        self.assertIn("gone.png", said)


class LibrariesTest(TreeTest):
    def test_python_calls_without_a_docstring_are_named(self) -> None:
        shutil.copytree(ROOT / "api/python/parley", self.root / "api/python/parley")
        added = "    async def new(self) -> None: ...\n\n    async def get("
        self.plant("api/python/parley/_client_keys.py", "    async def get(", added)
        get = "    get = _blocking(AsyncClient.get)"
        added = f"    new = _blocking(AsyncClient.new)\n    def own(self): ...\n{get}"
        self.plant("api/python/parley/_blocking.py", get, added)
        with self.assertRaisesRegex(
            MkDocsException, r": AsyncClient.new, Client.new, Client.own\."
        ):
            python_reference.blocking_page(self.root)

    def test_python_blocking_calls_have_the_whole_text_of_their_namesakes(self) -> None:
        page = (ROOT / "build/site/docs/reference/python.html").read_text()
        self.assertIn('id="parley.Client.put"', page)
        self.assertNotRegex(page, r"_blocking\(|; see Async")

    def test_cpp_calls_without_a_comment_of_their_own_are_named(self) -> None:
        for path in cpp_reference.CALLS + cpp_reference.TYPES:
            (self.root / path).parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(ROOT / path, self.root / path)
        added = """  // Returns a `Result<T>` with <a> *star*.
  void described();
  void below();
  // This is about no call.

  void apart();
 private:
  void hidden();
"""
        self.plant("api/client/client.h", " private:\n", added)
        with self.assertRaises(MkDocsException) as raised:
            cpp_reference.page(self.root)
        self.assertEqual(re.findall(r"Client::(\w+)", raised.exception.message), ["below", "apart"])
        self.plant("api/client/client.h", "  void below();\n", "")
        self.plant("api/client/client.h", "  void apart();\n", "")
        page = cpp_reference.page(self.root)
        self.assertIn("described();\n```\n\nReturns a `Result<T>` with &lt;a&gt; \\*star\\*.", page)

    def undocumented(self, reference: ModuleType, file: str, old: str, added: str) -> str:
        """Puts declarations into a copy of a library, and returns those that the build names."""
        shutil.copytree(ROOT / reference.SOURCES, self.root / reference.SOURCES)
        self.plant(f"{reference.SOURCES}/{file}", old, added + old)
        with self.assertRaises(MkDocsException) as raised:
            reference.page(self.root)
        return raised.exception.message.partition(": ")[2]

    def test_go_exported_names_without_a_comment_are_named(self) -> None:
        added = (
            "// This is about no call.\n\nfunc Apart() {}\nfunc hidden() {}\n"
            "func (k *Keys) Bare() {}\n\n// Told is described.\nfunc Told() {}\n\n"
        )
        said = self.undocumented(go_reference, "client.go", "// Config has", added)
        self.assertEqual(said, "Keys.Bare, Apart.")

    def test_go_generic_method_has_its_type_parameters(self) -> None:
        signature = "func (k *Keys) Pick[S ~[]E, E any](from S) E"
        file = self.root / go_reference.SOURCES / "keys.go"
        file.parent.mkdir(parents=True)
        file.write_text(
            "// Package parley is a client.\npackage parley\n\n"
            "// Keys has calls.\ntype Keys struct{}\n\n"
            f"// Pick picks.\n{signature} {{ return from[0] }}\n"
        )
        self.assertIn(f"### `Keys.Pick`\n\n```go\n{signature}\n```", go_reference.page(self.root))

    def test_typescript_calls_of_an_unexported_base_class_need_a_comment(self) -> None:
        added = "  bare() {}\n  #own() {}\n  /** @internal */\n  inner() {}\n"
        said = self.undocumented(typescript_reference, "key-calls.ts", "  /** The name of", added)
        self.assertEqual(said, "Keyspace.bare.")

    def test_java_public_members_without_a_comment_are_named(self) -> None:
        added = "  public void bare() {}\n  void hidden() {}\n  public record Inner(int x) {}\n"
        said = self.undocumented(java_reference, "Store.java", "  /** Reads the values", added)
        self.assertEqual(said, "Store.bare, Store.Inner.")

    def test_references_have_each_library_s_calls_and_no_raw_tags(self) -> None:
        for reference, call in {
            go_reference: "Keys.Put",
            typescript_reference: "Keyspace.put",
            java_reference: "Store.put",
        }.items():
            with self.subTest(call):
                page = reference.page(ROOT)
                self.assertIn(f"### `{call}`", page)
                self.assertNotRegex(page, r"@(link|code|param|throws|return|internal)")
