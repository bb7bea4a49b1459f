"""Records what a released binary stores on one broker. ../README.md has the commands."""

import argparse
import os
from pathlib import Path

import on_kafka
import on_nats
import on_rabbitmq
import on_sqs
from recording import Recording

BROKERS = {"rabbitmq": on_rabbitmq.record, "kafka": on_kafka.record, "sqs": on_sqs.record, "nats": on_nats.record}

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("binary", type=Path)
parser.add_argument("release", type=Path, help="the folder of the release")
parser.add_argument("broker", choices=BROKERS)
options = parser.parse_args()

# kubectl and the operator must not inherit the caller's own cluster.
os.environ["KUBECONFIG"] = os.environ["REDRIVE_TEST_KUBECONFIG"]
folder = options.release.resolve() / options.broker
folder.mkdir()
BROKERS[options.broker](Recording(options.binary.resolve(), folder))
