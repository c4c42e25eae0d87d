#!/usr/bin/env python3
"""Writes saved keys in place of their present values: redis_load.py redis://127.0.0.1:7403 < FILE"""
import sys

import redis

server = redis.Redis.from_url(sys.argv[1], socket_timeout=90)
while lines := sys.stdin.buffer.readlines(1 << 20):  # an import takes 8 MiB and 1,000 lines
    for first in range(0, len(lines), 1000):
        # With REPLACE the whole import can be repeated. A line that is not written raises an error.
        server.execute_command("PARLEY.IMPORT", b"".join(lines[first:first + 1000]), "REPLACE", "TIMEOUT", "10s")
