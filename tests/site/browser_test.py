"""The site in build/site, as a reader without a network sees it from file://."""

import json
import unittest
from pathlib import Path

from browser import Browser, chromium

SITE = (Path(__file__).resolve().parents[2] / "build/site").as_uri()
WIDE, NARROW = 1400, 390
GUIDES = tuple(f"{name}/" for name in ("evaluate", "start", "concepts", "use", "operate"))


def search(browser: Browser, words: str) -> list[str]:
    """Types into the search, and returns the pages that it lists."""

    def type_in(text: str) -> None:
        browser.evaluate(f"""{{
            const input = document.querySelector(".md-search__input");
            input.focus();
            input.value = {json.dumps(text)};
            input.dispatchEvent(new KeyboardEvent("keyup"));
        }}""")

    status = "document.querySelector('.md-search-result__meta').textContent"
    type_in("")
    browser.wait_for(f"{status}.includes('Type to start')")
    type_in(words)
    browser.wait_for(f"{status}.includes('matching')")
    links = (
        "[...document.querySelectorAll('.md-search-result__item > a:first-child')].map(a => a.href)"
    )
    return [
        url.removeprefix(f"{SITE}/docs/").partition(".html")[0] for url in browser.evaluate(links)
    ]


class SiteTest(unittest.TestCase):
    browser: Browser

    @classmethod
    def setUpClass(cls) -> None:
        cls.browser = cls.enterClassContext(chromium())
        cls.browser.resize(WIDE)
        cls.browser.open(f"{SITE}/index.html")

    def tearDown(self) -> None:
        """Whatever a test has done, nothing was asked of a host, and no script or file failed."""
        events, self.browser.events = self.browser.events, []
        for event in events:
            if event["method"] == "Network.requestWillBeSent":
                self.assertRegex(event["params"]["request"]["url"], "^(file|data|blob):")
            self.assertNotEqual(event["method"], "Runtime.exceptionThrown", event)
            self.assertNotEqual(event["params"].get("errorText"), "net::ERR_FILE_NOT_FOUND")

    def test_search_puts_a_guide_first_for_words_that_internals_have_too(self) -> None:
        for words in ("backup", "compaction", "tombstone", "compare-and-set", "expiry", "batch"):
            with self.subTest(words):
                pages = search(self.browser, words)
                self.assertTrue(pages[0].startswith(GUIDES), pages)

    def test_search_has_the_right_page_among_its_first_three(self) -> None:
        for words, page in {
            "backups": "operate/backup",
            "how do I restore a backup?": "operate/backup",
            "consistency level": "concepts/levels",
            "get_many": "reference/python",
            "truncate_and_report": "reference/cpp",
            "--nodes auto": "operate/machines",
            "Jepsen": "evaluate/guarantees",
            "split brain": "evaluate/guarantees",
            "why does a deleted key reappear?": "evaluate/guarantees",
            "pagination": "start/questions",
            "get multiple keys": "start/questions",
            "multiple disks": "start/questions",
            "writetime": "start/questions",
            "job queue": "start/questions",
            "rename the cluster": "start/questions",
            "web GUI": "operate/console",
            "too many open files": "operate/install",
            "log level": "operate/options",
            "NTP": "operate/production",
            "compare-and-set": "concepts/serial",
            "replace a dead node": "operate/recover",
            "hinted handoff": "concepts/replication",
            "WithRetryAge": "reference/go",
            "WatchOptions": "reference/typescript",
            "withReplicas": "reference/java",
            "kubern": "operate/containers",
            "tombstome": "operate/disk-space",
            "storage.scrub_interval": "reference/options",
            "group commit memtable": "internals/storage",
        }.items():
            with self.subTest(words):
                self.assertIn(page, search(self.browser, words)[:3])

    def test_colours_follow_the_system_when_it_changes(self) -> None:
        for system, scheme in (("dark", "slate"), ("light", "default")):
            self.browser.resize(WIDE, system)
            self.browser.open(f"{SITE}/index.html")
            self.browser.wait_for(f"document.body.dataset.mdColorScheme === '{scheme}'")

    def test_widths_a_page_does_not_scroll_sideways_on_a_phone(self) -> None:
        self.browser.resize(NARROW)
        references = ("cpp", "go", "http", "java", "python", "typescript")
        for page in ("../index", "concepts/replication", *(f"reference/{r}" for r in references)):
            with self.subTest(page):
                self.browser.open(f"{SITE}/docs/{page}.html")
                width = self.browser.evaluate("document.documentElement.scrollWidth")
                self.assertLessEqual(width, NARROW)
