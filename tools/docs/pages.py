"""Which files of the repository are on the site, and where the navigation has them."""

import posixpath
import re
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import unquote, urlsplit

from markdown_it import MarkdownIt
from mkdocs.exceptions import PluginError

HOME, CONTENTS = "README.md", "docs/README.md"
LITTER = re.compile(r"/(\.|__pycache__/|node_modules/)")
GITHUB_MARKDOWN = MarkdownIt("commonmark").enable("table")


def targets(page: str, html: str) -> Iterator[str]:
    """Yields what the relative links and pictures of a page lead to, as paths from the root."""
    for link in re.findall(r'<(?:a|img)\s[^>]*?(?:href|src)="([^"]*)"', html):
        url = urlsplit(link)
        if url.path and not url.scheme and not url.netloc:
            yield posixpath.normpath(posixpath.join(posixpath.dirname(page), unquote(url.path)))


class Manual:
    """The pages under docs/, the README, and all files to which their links lead."""

    def __init__(self, root: Path) -> None:
        self.root = root
        self.html: dict[str, str] = {}  # Each page is here as a repository shows it.
        self.files: set[str] = set()  # These are the pictures and source files.
        self.folders: dict[str, list[str]] = {}  # These are the linked folders, with their files.
        waiting = [HOME, *(str(p.relative_to(root)) for p in root.glob("docs/**/*.md"))]
        while waiting:
            path = waiting.pop()
            # MkDocs reports the links that lead nowhere, with their pages.
            if path in self.html or path.startswith((".", "/")) or not (root / path).exists():
                continue
            if (root / path).is_dir():
                below = (p.relative_to(root) for p in (root / path).rglob("*") if p.is_file())
                self.folders[path] = sorted(p for p in map(str, below) if not LITTER.search(p))
                waiting += self.folders[path]
            elif path.endswith(".md"):
                self.html[path] = GITHUB_MARKDOWN.render((root / path).read_text("utf-8"))
                waiting += targets(path, self.html[path])
            else:
                self.files.add(path)

    def parts(self) -> dict[str, list[str]]:
        """Returns the pages of each row in the first table of docs/README.md.

        The README of a folder brings along the pages of that folder to which it links.
        """
        parts: dict[str, list[str]] = {}
        listed = {HOME, CONTENTS}
        table = self.html[CONTENTS].partition("</table>")[0]
        for name, cell in re.findall(r"<tr>\s*<td>(.*?)</td>\s*<td>(.*?)</td>", table):
            parts[name] = []
            for path in targets(CONTENTS, cell):
                for page in [path, *self._pages_below(path)]:
                    if page not in listed:
                        listed.add(page)
                        parts[name].append(page)
        if lost := sorted(p for p in self.html if p.startswith("docs/") and p not in listed):
            raise PluginError(
                f"The navigation lacks {', '.join(lost)}. Add a link to the table of parts in "
                f"{CONTENTS}, or to the README.md of the page's folder if that table lists one."
            )
        return parts

    def _pages_below(self, path: str) -> list[str]:
        folder, name = posixpath.split(path)
        if name != "README.md" or path not in self.html:
            return []
        linked = targets(path, self.html[path])
        return [page for page in linked if page in self.html and posixpath.dirname(page) == folder]
