"""The console in a browser, and the nodes and fixtures that its tests share."""

import base64
import json
import os
from pathlib import Path

import pytest

from browser import chromium
from harness import Cluster, free_addresses

TOKEN = "a-token-for-this-test"
BREAKABLE = ("--allow-faults", "--console-token", TOKEN)
WIDE, NARROW = 1280, 390
[PROXY] = free_addresses(1)  # The browser knows it as console.test.

# Lists what does not fit, is too small for a finger, or has a contrast below 4.5.
FLAWS = """{
  const shown = [...document.querySelectorAll("body, body *")].filter(e => e.checkVisibility());
  const rgb = colour => colour.match(/[\\d.]+/g).map(Number);
  const linear = v => v <= 10 ? v / 3294 : ((v / 255 + 0.055) / 1.055) ** 2.4;
  const light = ([r, g, b]) => 0.2126 * linear(r) + 0.7152 * linear(g) + 0.0722 * linear(b) + 0.05;
  const contrast = element => {
    const styles = [];
    for (let one = element; one; one = one.parentElement) styles.push(getComputedStyle(one));
    const back = styles.map(style => rgb(style.backgroundColor)).find(colour => colour[3] !== 0);
    const opacity = styles.reduce((all, style) => all * style.opacity, 1);
    const ink = rgb(element instanceof SVGElement ? styles[0].fill : styles[0].color);
    const ratio = light(ink.map((v, i) => v * opacity + back[i] * (1 - opacity))) / light(back);
    return Math.max(ratio, 1 / ratio);
  };
  const hasText = e => [...e.childNodes].some(node => node.data?.trim());
  const flawOf = e =>
    e.matches("body, .card, .scroll, header") && e.scrollWidth > e.clientWidth && "too wide" ||
    e.matches("button, input, select") && e.offsetHeight < 44 && "too low" ||
    e.matches("input") && e.offsetWidth < 180 && "too narrow" ||
    hasText(e) && !e.matches(".badge *, .order *, [aria-disabled=true]") && contrast(e) < 4.5 &&
      "too faint";
  shown.filter(flawOf).map(e => `${flawOf(e)}: ${e.outerHTML.slice(0, 200)}`);
}"""


class Nodes(Cluster):
    """`own_flags` has a list for each node, which adds to `flags`."""

    def __init__(self, folder, count, own_flags=(), flags=BREAKABLE):
        super().__init__(folder, count)
        self.flags = [*flags, "--seed", self.nodes[0]]
        self.own_flags = dict(zip(self.nodes, own_flags, strict=False))

    def start(self, node):
        common = self.flags
        self.flags = common + self.own_flags.get(node, [])
        super().start(node)
        self.flags = common

    def kill(self, *places):
        for place in places:
            self.processes[self.nodes[place]].kill()
            self.processes[self.nodes[place]].wait()

    def faults(self):
        listed = json.loads(self.cli("fault", "list", "-o", "json"))["nodes"]
        return [f"{one['address']}: {fault['text']}" for one in listed for fault in one["faults"]]

    def replicas(self, key):
        rows = json.loads(self.cli("endpoints", key, "-o", "json"))["replicas"]
        return [self.nodes.index(row["address"]) for row in rows]


def disc(place):
    return f".node:nth-child({place + 1})"


def find(selector):
    return f"document.querySelector({json.dumps(selector)})"


def find_all(selector):
    return f"[...document.querySelectorAll({json.dumps(selector)})]"


class Page:
    def __init__(self, browser):
        self.browser, self.width = browser, WIDE
        browser.resize(WIDE)

    def __getattr__(self, name):
        return getattr(self.browser, name)

    def narrow(self):
        self.width = NARROW
        self.resize(NARROW)

    def visit(self, node, token=TOKEN):
        self.open(f"http://{node}:7402/console" + f"#token={token}" * bool(token))
        self.shows("#live", "live")

    def texts(self, selector):
        return self.evaluate(f"{find_all(selector)}.map(one => one.textContent)")

    def shows(self, selector, text=""):
        """Waits until the element is displayed, and has this in its text."""
        has_text = f"{find(selector)}.textContent.includes({json.dumps(text)})"
        self.wait_for(f"{find(selector)}.checkVisibility() && {has_text}")

    def counts(self, selector, count):
        self.wait_for(f"{find_all(selector)}.length === {count}")

    def is_in_view(self, selector):
        return self.evaluate(f"""{{
            const {{top, bottom, height}} = {find(selector)}.getBoundingClientRect();
            height > 0 && top >= 0 && bottom <= innerHeight;
        }}""")

    def order(self, text, answer):
        """Waits for the button with this text, since a late answer may still show another."""
        button = "#heal-all" if text == "Heal everything" else "#act"
        self.shows(button, text)
        self.click(button)
        self.shows("#said", answer)
        assert self.is_in_view("#said")

    def intercept(self, path, script):
        """`script` is a function that gets a function for the real answer, and returns one."""
        self.evaluate(f"""{{
            const real = fetch;
            window.fetch = (url, options) => !url.pathname.endsWith("/{path}")
                ? real(url, options) : ({script})(() => real(url, {{...options, signal: null}}));
        }}""")

    def edit_answers(self, statements):
        """They change `cluster` in each later answer."""
        edit = f"const cluster = await (await real()).json(); {statements}"
        self.intercept("cluster", f"async real => {{ {edit}; return Response.json(cluster); }}")

    def await_polls(self, count=2):
        self.evaluate("window.polls = 0")
        self.intercept("cluster", "real => real().finally(() => ++polls)")
        self.wait_for(f"polls > {count}")

    def check_looks(self, name, views=((WIDE, "light"), (360, "dark"))):
        """With SCREENSHOTS=FOLDER, it also saves pictures."""
        for width, scheme in views:
            self.resize(width, scheme)
            if folder := os.environ.get("SCREENSHOTS"):
                picture = self.call("Page.captureScreenshot", captureBeyondViewport=True)["data"]
                Path(folder, f"{name}-{width}-{scheme}.png").write_bytes(base64.b64decode(picture))
            assert self.evaluate(FLAWS) == [], (width, scheme)
        self.resize(self.width)


@pytest.fixture(scope="session")
def browser():
    with chromium(PROXY) as one:
        yield one


@pytest.fixture
def page(browser):
    """No script may fail, and nothing may violate the page's policy."""
    yield Page(browser)
    events = browser.events
    browser.reset()
    for event in events:
        assert event["method"] != "Runtime.exceptionThrown", event
        assert event["params"].get("entry", {}).get("source") != "security", event
