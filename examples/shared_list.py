#!/usr/bin/env python3
"""Adds a word to a list that others change too: shared_list.py http://127.0.0.1:7404/v1/default/KEY WORD"""
import json
import sys
from urllib.error import HTTPError
from urllib.request import Request, urlopen

url, word = sys.argv[1] + "?timeout=10s", sys.argv[2]
try:
    read = urlopen(url + "&format=json", timeout=15)
except HTTPError as answer:
    if answer.code not in (404, 409):  # no value, or several
        sys.exit(answer.read().decode())
    read = answer

# Several values were written at the same time: their union loses no word.
words = sorted({word}.union(*(json.loads(one["value"]) for one in json.load(read)["values"])))
seen = {"Parley-Context": read.headers["Parley-Context"]}  # replaces all of them, and nothing else
urlopen(Request(url, json.dumps(words).encode(), seen, method="PUT"), timeout=15)
print(*words)
