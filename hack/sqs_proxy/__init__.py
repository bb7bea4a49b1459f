"""A proxy that gives ElasticMQ the behaviour that AWS documents for SQS. It also plays STS and Lambda's Invoke.

Each test has an account of its own, with its queues, users, faults and record of requests.
crates/testkit/src/sqs is the
client for all of that.
"""
