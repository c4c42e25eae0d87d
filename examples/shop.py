#!/usr/bin/env python3
"""A shop: shop.py stock ITEM COUNT | add USER ITEM | buy USER"""

import sys

import parley


def union(carts):
    return sorted({item for cart in carts for item in cart.decode().splitlines()})


def buy(db, user):
    cart = db.get(f"cart:{user}")
    items = union(value.data for value in cart.values)
    if not items:
        sys.exit("the cart is empty")
    for count, item in enumerate(items, 1):
        if db.increment(f"stock:{item}", -1) < 0:  # exact, so nothing is sold twice
            for taken in items[:count]:
                db.increment(f"stock:{taken}")
            sys.exit(f"{item} is sold out")
    [order] = db.ids(1, "orders")
    db.batch({f"order:{order}": "\n".join(items), f"mail:{order}": user})
    db.delete(f"cart:{user}", context=cart.context)
    print("ordered", *items)


with parley.Client(timeout=10) as db:
    match sys.argv[1:]:
        case ["stock", item, count]:
            print(db.increment(f"stock:{item}", int(count)))
        case ["add", user, item]:
            db.update(f"cart:{user}", lambda carts: "\n".join([*union(carts), item]))
        case ["buy", user]:
            with db.lock(f"checkout:{user}", wait=10):
                buy(db, user)
        case _:
            sys.exit(__doc__)
