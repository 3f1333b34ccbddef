"""A UDP echo game. The message EXIT ends the match."""

import os
import socket
import time

from stadion_sdk import AgonesSDK

# Any client can stop this game, so outside a Pod it listens only on loopback. "::" includes IPv4.
address = os.environ.get("LISTEN_ADDRESS", "::" if "KUBERNETES_SERVICE_HOST" in os.environ else "127.0.0.1")
family = socket.AF_INET6 if ":" in address else socket.AF_INET

with AgonesSDK() as sdk, socket.socket(family, socket.SOCK_DGRAM) as listener:
    sdk.watch_game_server(lambda game_server: print("State:", game_server.status.state, flush=True))
    listener.bind((address, int(os.environ.get("PORT", "7654"))))
    listener.settimeout(1)
    sdk.ready()

    message = b""
    next_ping = 0.0
    while message.strip() != b"EXIT":
        if time.monotonic() >= next_ping:
            sdk.health()
            next_ping = time.monotonic() + 1
        try:
            message, player = listener.recvfrom(1024)
        except TimeoutError:
            continue
        listener.sendto(b"ACK: " + message.strip() + b"\n", player)

    sdk.shutdown()
