"""Replaces the first message of a queue that has a property of type uuid, as docs/reference/replays.md describes.

    amqp10_repair.py HOST:PORT USER PASSWORD VHOST QUEUE
"""

import sys

from proton.utils import BlockingConnection

address, user, password, vhost, queue = sys.argv[1:]
login = {"user": user, "password": password, "allowed_mechs": "PLAIN", "allow_insecure_mechs": True}
connection = BlockingConnection(f"amqp://{address}", virtual_host=f"vhost:{vhost}", timeout=30, **login)
receiver = connection.create_receiver(f"/queues/{queue}")
others = 0
while "trace" not in ((message := receiver.receive()).properties or {}):
    others += 1
message.properties["trace"] = str(message.properties["trace"])
connection.create_sender(f"/queues/{queue}", name="copy").send(message)
# Each call settles the oldest delivery.
for _ in range(others):
    receiver.release(delivered=False)
receiver.accept()
receiver.close()
connection.close()
