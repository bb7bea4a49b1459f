"""The properties of RabbitMQ dead letters with alternating causes."""

from datetime import datetime

import pika  # type: ignore[import-not-found]

WORK_QUEUE = "work"
ERRORS = ["java.net.ConnectException", "java.sql.SQLException", "shop.StockException", "shop.PriceException"]
PLACEHOLDER = 999_999_999


def message_id(number: int) -> str:
    return f"order-{number:09}"


def encode_template(error: str) -> bytes:
    origin = {"exchange": "", "queue": WORK_QUEUE, "reason": "rejected"}
    headers = {
        "x-death": [{**origin, "count": 1, "routing-keys": [WORK_QUEUE], "time": datetime.now().astimezone()}],
        **{f"x-{which}-death-{key}": value for which in ("first", "last") for key, value in origin.items()},
        "x-error-type": error,
        "x-error-message": f"order {PLACEHOLDER} was not reserved",
    }
    properties = pika.BasicProperties(
        content_type="application/json", delivery_mode=2, message_id=message_id(PLACEHOLDER), headers=headers
    )
    return b"".join(properties.encode())


TEMPLATES = [encode_template(error) for error in ERRORS]


class DeadLetterProperties:
    """Replaces `pika.BasicProperties`, which would encode the header table again for each message."""

    INDEX = pika.BasicProperties.INDEX

    def __init__(self, number: int) -> None:
        self.encoded = TEMPLATES[number % len(TEMPLATES)].replace(b"%d" % PLACEHOLDER, b"%09d" % number)

    def encode(self) -> list[bytes]:
        return [self.encoded]
