#!/usr/bin/env python3
"""Adds a word to a list that others change too:

shared_list.py http://127.0.0.1:7404/v1/default/KEY WORD
"""

import json
import os
import ssl
import sys
from urllib.error import HTTPError
from urllib.request import Request, urlopen

url, word = sys.argv[1] + "?timeout=10s", sys.argv[2]
login, tls = {}, None
if url.startswith("https:"):  # a secured cluster
    login = {"Authorization": "Bearer " + os.environ.get("PARLEY_PASSWORD", "")}
    tls = ssl.create_default_context(cafile=os.environ.get("PARLEY_CA_FILE"))

try:
    read = urlopen(
        Request(url + "&format=json", headers=login), timeout=15, context=tls
    )
except HTTPError as answer:
    if answer.code not in (404, 409):  # no value, or several
        sys.exit(answer.read().decode())
    read = answer

# Several values were written at the same time: their union loses no word.
words = sorted(
    {word}.union(*(json.loads(one["value"]) for one in json.load(read)["values"]))
)
# The write replaces all of them, and nothing else.
seen = {"Parley-Context": read.headers["Parley-Context"]}
write = Request(url, json.dumps(words).encode(), login | seen, method="PUT")
urlopen(write, timeout=15, context=tls)
print(*words)
