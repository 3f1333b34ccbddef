"""Allocates over REST and gRPC, and prints each server's name. Usage: allocate.py HOST:PORT CERTIFICATE_FOLDER"""

import json
import ssl
import sys
import urllib.request
from pathlib import Path

import grpc

address, folder = sys.argv[1], Path(sys.argv[2])

context = ssl.create_default_context(cafile=folder / "ca.crt")
assert context.verify_flags & ssl.VERIFY_X509_STRICT
context.load_cert_chain(folder / "client.crt", folder / "client.key")
opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context))
with opener.open(f"https://{address}/gameserverallocation", b'{"namespace":"default"}') as response:
    print(json.load(response)["gameServerName"])

files = [(folder / name).read_bytes() for name in ("ca.crt", "client.key", "client.crt")]
with grpc.secure_channel(address, grpc.ssl_channel_credentials(*files), [("grpc.enable_http_proxy", 0)]) as channel:
    # Both messages start with a short string: the namespace, and the server's name.
    message = channel.unary_unary("/allocation.AllocationService/Allocate")(b"\n\x07default", timeout=30)
    print(message[2 : 2 + message[1]].decode())
