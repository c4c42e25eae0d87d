#!/usr/bin/env python3
"""Prints all keys and values as JSON Lines: redis_save.py redis://127.0.0.1:7403 > FILE"""
import base64
import json
import sys

import redis

server = redis.Redis.from_url(sys.argv[1], db=2, socket_timeout=15)  # database 2 reads at quorum
for key in server.scan_iter(count=1000):
    try:
        row = {"key": key.decode()}
    except UnicodeDecodeError:
        row = {"key_base64": base64.b64encode(key).decode()}
    values = json.loads(server.execute_command("PARLEY.GET", key, "TIMEOUT", "10s"))["values"]
    for value in values:
        del value["version"]
    if values:  # or it was deleted meanwhile
        print(json.dumps(row | (values[0] if len(values) == 1 else {"values": values})))
