"""Answers each request with the name of its data centre, and finishes the current one when it is stopped.

The first instance of a node also exports the node's load, as /node/demand says.
"""

import os
import select
import signal
import socket
import time

from stellwerk_cantal import Counter, Integer, export

stopping = []
signal.signal(signal.SIGTERM, lambda *_: stopping.append(True))
is_first = os.environ["LITHOS_NAME"].endswith(".0")
demand = Integer(metric="demand", group="proxy")
foreign = Counter(metric="foreign_requests", group="web")
exported = export([demand, foreign])
listener = socket.socket(fileno=3)
listener.setblocking(False)


def read(name):
    with open(f"/node/{name}") as file:
        return file.read().strip()


site, network = read("site").split()
while not stopping:
    demand.set(round(float(read("demand"))) if is_first else 0)
    select.select([listener], [], [], 0.5)
    try:
        client, (address, _) = listener.accept()
    except BlockingIOError:
        continue
    with client:
        client.settimeout(5)
        try:
            client.recv(4096)
            client.sendall(f"HTTP/1.0 200 OK\r\n\r\n{site}\n".encode())
        except OSError:
            continue
    if not address.startswith((network, "127.")):
        foreign.add()
