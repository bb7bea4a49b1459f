"""Registers schemas, and prints bodies from Confluent's serializers as JSON: schema_bodies.py URL PREFIX."""

import datetime
import decimal
import json
import sys
from typing import Any

from confluent_kafka.schema_registry import (
    Schema,
    SchemaReference,
    SchemaRegistryClient,
    topic_subject_name_strategy,
)
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, message_factory

REGISTRY = SchemaRegistryClient({"url": sys.argv[1]})
PREFIX = sys.argv[2]
SETTINGS = {"subject.name.strategy": topic_subject_name_strategy}


def serialize(serializer: Any, topic: str, value: object) -> bytes:
    return bytes(serializer(value, SerializationContext(PREFIX + topic, MessageField.VALUE)))


def avro_record(name: str, fields: dict[str, object]) -> str:
    listed = [{"name": field, "type": kind} for field, kind in fields.items()]
    return json.dumps({"type": "record", "name": name, "fields": listed})


def avro_order() -> bytes:
    fields: dict[str, object] = {
        "id": "long",
        "total": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2},
        "at": {"type": "long", "logicalType": "timestamp-millis"},
        "weight": "double",
    }
    order = {
        "id": 4711,
        "total": decimal.Decimal("19.99"),
        "at": datetime.datetime.fromisoformat("2026-01-02T00:00:00+00:00"),
        "weight": float("nan"),
    }
    return serialize(AvroSerializer(REGISTRY, avro_record("Order", fields), conf=SETTINGS), "order", order)


def avro_with_reference() -> bytes:
    subject = PREFIX + "price"
    REGISTRY.register_schema(subject, Schema(avro_record("Price", {"cents": "long"}), "AVRO"))
    text = avro_record("Offer", {"id": "long", "price": "Price"})
    schema = Schema(text, "AVRO", [SchemaReference("Price", subject, 1)])
    return serialize(AvroSerializer(REGISTRY, schema, conf=SETTINGS), "offer", {"id": 1, "price": {"cents": 42}})


def deep_avro() -> bytes:
    schema = avro_record("Node", {"child": ["null", "Node"]})
    leaf = serialize(AvroSerializer(REGISTRY, schema, conf=SETTINGS), "node", {"child": None})
    return leaf[:-1] + bytes([2]) * 100_000 + leaf[-1:]


def protobuf_order() -> bytes:
    file = descriptor_pb2.FileDescriptorProto(name="shop.proto", package="shop", syntax="proto3")
    file.message_type.add(name="Unused")
    order = file.message_type.add(name="Order")
    order.field.add(name="id", number=1, type="TYPE_INT64", label="LABEL_OPTIONAL")
    order.field.add(name="gift_note", number=2, type="TYPE_STRING", label="LABEL_OPTIONAL")
    kind = message_factory.GetMessages([file])["shop.Order"]
    return serialize(ProtobufSerializer(kind, REGISTRY, SETTINGS), "protobuf", kind(id=4711, gift_note="hello"))


def json_order() -> bytes:
    schema = json.dumps({"$schema": "http://json-schema.org/draft-07/schema#", "title": "Order", "type": "object"})
    return serialize(JSONSerializer(schema, REGISTRY, conf=SETTINGS), "json", {"id": 4711})


if __name__ == "__main__":
    bodies = [avro_order(), protobuf_order(), json_order(), avro_with_reference(), deep_avro()]
    print(json.dumps([list(body) for body in bodies]))
