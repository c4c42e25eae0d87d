"""Shoppers use the web shop before and during a cut, and note what it has acknowledged."""

import itertools
import threading
from collections import Counter, defaultdict
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

import parley
from harness import TIMEOUT, eventually, new_key
from webshop_site import LOGIN_SECONDS, LONE, MAJORITY

SIDES = {LONE: "the lone node", MAJORITY: "the majority"}
OTHER = {LONE: MAJORITY, MAJORITY: LONE}
BEFORE, EARLY, LATE = "before the cut", "right after the cut", "long after the cut"
LAST = "once that side's copy has expired"
CLOCK_SAMPLE_SECONDS = 10

# Each phase and side adds a product of its own, so that no addition hides the loss of another.
ADDED = {
    BEFORE: {LONE: "book", MAJORITY: "chair"},
    EARLY: {LONE: "clock", MAJORITY: "kettle"},
    LATE: {LONE: "lamp", MAJORITY: "rug"},
}
REMOVED = {LONE: "table", MAJORITY: "vase"}
# Each user saves addresses up to another phase, for the same reason.
MOVES = {"ann": [BEFORE], "bob": [BEFORE, EARLY], "cy": [BEFORE, EARLY, LATE]}


def at_once(function, items):
    items = list(items)
    with ThreadPoolExecutor(len(items)) as pool:
        return list(pool.map(function, items))


def node_client(node):
    return parley.Client(node, learn_ring=False, timeout=TIMEOUT, read_level="one")


def await_equal_replicas(nodes, *keyspaces):
    """Asks each node for its own copies. These reads repair nothing."""

    def copies(db):
        return {
            (keyspace, row.key, value.data)
            for keyspace in keyspaces
            for row in db.scan(keyspace=keyspace)
            for value in row.values
        }

    with ExitStack() as stack:
        first, *others = (stack.enter_context(node_client(node)) for node in nodes)
        eventually(lambda: all(copies(db) == copies(first) for db in others))


def await_expiry(db, ttl):
    """Waits until whatever has so far been given this TTL has expired at the node."""
    key = new_key()
    db.put(key, "", context=b"", expiry=ttl + 0.5, level="one")
    eventually(lambda: not db.get(key))


def await_stale_clocks(lone):
    """The node has outlived its samples of other clocks, and refuses to shorten a life."""
    await_expiry(lone, CLOCK_SAMPLE_SECONDS)
    key, now, steps = new_key(), datetime.now(UTC), itertools.count(1)
    lone.put(key, "", context=b"", expiry=timedelta(days=1), level="one")

    def refuses():
        try:
            lone.expire(key, now + timedelta(hours=20, seconds=-10 * next(steps)), level="one")
        except parley.Unavailable as error:
            return error.code == "clock_skew"

    eventually(refuses)


@dataclass
class Login:
    user: str
    cookie: str
    used_at: list[int]  # the sides on which its owner keeps loading the page
    logged_out_at: int | None = None


class Shoppers(ExitStack):
    """`problems` lists, by their kind, all answers that were not as they had to be."""

    def __init__(self, site):
        super().__init__()
        self.site, self.problems, self.lock = site, defaultdict(list), threading.Lock()
        self.logins, self.likes, self.carts, self.addresses = [], Counter(), defaultdict(set), {}

    def __enter__(self):
        done, pool = threading.Event(), self.enter_context(ThreadPoolExecutor(len(SIDES)))
        for side in SIDES:
            self.callback(pool.submit(self._keep_browsing, side, done).result)
        self.callback(done.set)
        return self

    def _keep_browsing(self, side, done):
        while not done.wait(2):
            for login in [one for one in self.logins if side in one.used_at]:
                self.site.ask(side, cookie=login.cookie)

    def _expect(self, kind, what, found, wanted):
        if found != wanted:
            self.problems[kind].append(f"{what}: {found} instead of {wanted}")
        return found == wanted

    def _post(self, side, path, cookie="", **form):
        """Returns the answer if it acknowledges the change."""
        answer = self.site.ask(side, path, form, cookie)
        is_ok = self._expect("refused", f"{path} {form} at {SIDES[side]}", answer.status, 303)
        return answer if is_ok else None

    def _page(self, side, login):
        page = self.site.ask(side, cookie=login.cookie)
        self._expect("refused", f"the page at {SIDES[side]}", page.status, 200)
        return page

    def _log_in(self, side, user, used_at):
        answer = self._post(side, "/login", name=user)
        login = Login(user, answer.cookie if answer else "", used_at)
        if answer and used_at:
            self.logins.append(login)
        return login

    def arrive(self):
        """Makes the logins that both sides know."""
        self.users = {user: self._log_in(LONE, user, [*SIDES]) for user in MOVES}
        self.leavers = {}
        for side, name in SIDES.items():
            self._log_in(OTHER[side], f"regular of {name}", [side])
            for phase in EARLY, LATE, LAST:
                used_at = [*SIDES] if phase == LATE else [OTHER[side]]
                self.leavers[phase, side] = self._log_in(side, f"leaver {phase}", used_at)
            for login in self.users.values():
                self._add(side, login, REMOVED[side])

    def _add(self, side, login, product):
        if self._post(side, "/cart/add", login.cookie, product=product):
            self.carts[login.user].add(product)

    def shop(self, phase):
        """Each user shops on both sides at the same time."""
        saved = defaultdict(set)

        def visit(user, side):
            login, product = self.users[user], ADDED[phase][side]
            if phase in MOVES[user] and (phase != BEFORE or side == LONE):
                address = f"{phase} at {SIDES[side]}"
                if self._post(side, "/address", login.cookie, address=address):
                    saved[user].add(address)
            self._add(side, login, product)
            if phase == LATE and self._post(
                side, "/cart/remove", login.cookie, product=REMOVED[side]
            ):
                self.carts[user].remove(REMOVED[side])
            newcomer = self._log_in(side, f"{user} {phase}", [side])
            for liked in product, "vase", "vase":
                if self._post(side, "/like", newcomer.cookie, product=liked):
                    with self.lock:
                        self.likes[liked] += 1

        at_once(lambda pair: visit(*pair), itertools.product(MOVES, SIDES))
        self.addresses |= saved

    def log_out(self, phase):
        """The other side goes on using each of these logins, until the end."""
        for side in SIDES:
            login = self.leavers[phase, side]
            login.used_at = [OTHER[side]]
            if self._post(side, "/logout", login.cookie):
                login.logged_out_at = side

    def restart_lone_instance(self):
        try:
            self.site.start_instances(LONE)
        except ChildProcessError as error:
            self.problems["start"].append(str(error)[-400:])

    def leave_logins_idle(self):
        self.idle = {side: self._log_in(side, "idler", []) for side in SIDES}

    def check_cut(self):
        """Each login that is in use has outlived its first TTL, and no idle one has."""
        for side, name in SIDES.items():
            self._expect("idle", name, self._page(side, self.idle[side]).shown("user"), [])
            for login in self.logins:
                what = f"{login.user} at {name}"
                if side in login.used_at:
                    self._expect("slide", what, self._page(side, login).shown("user"), [login.user])
                elif side == login.logged_out_at:
                    self._expect("logout", what, self._page(side, login).shown("user"), [])

    def check_healed(self):
        for side, name in SIDES.items():
            for login in self.logins:
                found, what = self._page(side, login).shown("user"), f"{login.user} at {name}"
                if login.logged_out_at:
                    self._expect(f"logout at {SIDES[login.logged_out_at]}", what, found, [])
                else:
                    self._expect("login", what, found, [login.user])
            for user in MOVES:
                page, what = self._page(side, self._log_in(side, user, [])), f"{user} at {name}"
                self._expect("cart", what, set(page.shown("cart")), self.carts[user])
                self._expect("address", what, set(page.shown("address")), self.addresses.get(user))
                self._expect("likes", what, Counter(page.likes), self.likes)


def shop_through_a_cut(cluster, sites, keyspaces):
    """Takes all sites through the same cut, and returns the problems of each."""
    first, *others = cluster.nodes
    with ExitStack() as stack, node_client(first) as lone:
        crowds = [stack.enter_context(Shoppers(site)) for site in sites]

        def everywhere(step, *arguments):
            at_once(lambda shoppers: step(shoppers, *arguments), crowds)

        everywhere(Shoppers.arrive)
        everywhere(Shoppers.shop, BEFORE)
        await_equal_replicas(cluster.nodes, *keyspaces)

        cluster.cli("fault", "partition", first, "/", ",".join(others))
        try:
            everywhere(Shoppers.shop, EARLY)
            everywhere(Shoppers.log_out, EARLY)
            await_stale_clocks(lone)
            everywhere(Shoppers.leave_logins_idle)
            with ThreadPoolExecutor(1) as pool:
                lifetime = pool.submit(await_expiry, lone, LOGIN_SECONDS)
                everywhere(Shoppers.restart_lone_instance)
                everywhere(Shoppers.shop, LATE)
                everywhere(Shoppers.log_out, LATE)
                lifetime.result()
            everywhere(Shoppers.log_out, LAST)
            everywhere(Shoppers.check_cut)
        finally:
            cluster.cli("fault", "heal")

        cluster.settle()
        await_equal_replicas(cluster.nodes, *keyspaces)
        everywhere(Shoppers.check_healed)
    return [shoppers.problems for shoppers in crowds]
