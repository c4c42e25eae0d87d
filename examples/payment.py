#!/usr/bin/env python3
"""Stores a payment once, however often it is sent:

payment.py http://127.0.0.1:7404/v1/default/KEY VALUE UUID
"""

import os
import ssl
import sys
import time
from urllib.request import Request, urlopen

url, value, op_id = sys.argv[1:]
login, tls = {}, None
if url.startswith("https:"):  # a secured cluster
    login = {"Authorization": "Bearer " + os.environ.get("PARLEY_PASSWORD", "")}
    tls = ssl.create_default_context(cafile=os.environ.get("PARLEY_CA_FILE"))

# The key is new, and all attempts have one id.
headers = login | {"Parley-Context": "none", "Parley-Op-Id": op_id}
earlier, start = "", time.monotonic()
for _ in range(20):
    if earlier:  # With this header, whatever replaces one attempt replaces them all.
        headers["Parley-Retry-Age"] = str(int((time.monotonic() - start) * 1000))
    try:
        write = Request(url, value.encode(), headers, method="PUT")
        urlopen(write, timeout=10, context=tls)
        print("stored")
        sys.exit()
    except OSError as error:
        if getattr(error, "code", 504) in (500, 502, 504):  # or no answer
            # A later refusal speaks only of its own attempt.
            earlier = "An earlier attempt may be stored."
        elif not error.headers["Retry-After"]:
            sys.exit(f"refused: {error.read().decode()}{earlier}")
    time.sleep(1)
sys.exit(f"gave up. {earlier}")
