#!/usr/bin/env python3
"""Stores a payment once, however often it is sent: payment.py http://127.0.0.1:7404/v1/default/KEY VALUE UUID"""
import sys
import time
from urllib.request import Request, urlopen

url, value, op_id = sys.argv[1:]
headers = {"Parley-Context": "none", "Parley-Op-Id": op_id}  # a new key, and one id for all attempts
earlier = ""
for _ in range(20):
    try:
        urlopen(Request(url, value.encode(), headers, method="PUT"), timeout=10)
        print("stored")
        sys.exit()
    except OSError as error:
        if getattr(error, "code", 504) in (500, 504):  # no answer means the same as these
            earlier = "An earlier attempt may be stored."  # a refusal speaks of its own attempt
        elif not error.headers["Retry-After"]:
            sys.exit(f"refused: {error.read().decode()}{earlier}")
    time.sleep(1)
sys.exit(f"gave up. {earlier}")
