#!/usr/bin/env python3
"""Prints all keys and values as JSON Lines: redis_save.py redis://127.0.0.1:7403 > FILE"""
import sys

import redis

server = redis.Redis.from_url(sys.argv[1], socket_timeout=15)
cursor = 0
while cursor != b"0":
    cursor, rows, _ = server.execute_command("PARLEY.EXPORT", cursor, "TIMEOUT", "10s")
    sys.stdout.buffer.write(rows)
