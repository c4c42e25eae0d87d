#!/usr/bin/env python3
"""Adds a line to a note: note.py http://127.0.0.1:7404/v1/default/KEY LINE"""

import os
import ssl
import sys
from urllib.error import HTTPError
from urllib.request import Request, urlopen

url, line = sys.argv[1:]
login, tls = {}, None
if url.startswith("https:"):  # a secured cluster
    login = {"Authorization": "Bearer " + os.environ.get("PARLEY_PASSWORD", "")}
    tls = ssl.create_default_context(cafile=os.environ.get("PARLEY_CA_FILE"))

try:
    read = urlopen(Request(url, headers=login), timeout=10, context=tls)
    note = read.read().decode()
except HTTPError as answer:
    if answer.code != 404:
        sys.exit(answer.read().decode())
    read, note = answer, ""

# The write replaces exactly what was read. What others write meanwhile stays beside it.
note += line + "\n"
seen = {"Parley-Context": read.headers["Parley-Context"]}
urlopen(
    Request(url, note.encode(), login | seen, method="PUT"), timeout=10, context=tls
)
print(note, end="")
