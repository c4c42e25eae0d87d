#!/usr/bin/env python3
"""Writes saved keys in place of their present values: redis_load.py redis://127.0.0.1:7403 < FILE"""
import base64
import json
import sys

import redis


def take(row, name):
    return row[name].encode() if name in row else base64.b64decode(row[name + "_base64"])


server = redis.Redis.from_url(sys.argv[1], socket_timeout=15)
for row in map(json.loads, sys.stdin.buffer):
    how = "REPLACE"  # so the whole import can be repeated
    for value in row.get("values", [row]):
        server.execute_command("PARLEY.SET", take(row, "key"), take(value, "value"), how, "TIMEOUT", "10s")
        how = "BLIND"  # further values stand beside the first
