"""Decides when a fault occurs. Counters and a fixed seed decide, so the same requests meet the same faults."""

from collections import Counter
from dataclasses import dataclass
from random import Random

from .protocol import Json, Refusal

# These faults take their second chance, and then one in so many. The others take every chance.
PERIODS = {"short_batches": 3, "failing_entries": 13, "duplicates_after_delete": 7, "throttling": 11}


@dataclass
class Injection:
    action: str
    effect: Json
    resource: str | None
    after: int
    times: int


class Faults:
    def __init__(self) -> None:
        self.enabled: dict[str, int] = {}
        self.injections: list[Injection] = []
        self.occurred: Counter[str] = Counter()
        self.random = Random(0)
        self.chances: Counter[tuple[str, str]] = Counter()
        self.failed_entries: set[tuple[str, int]] = set()

    def occurs(self, fault: str, action: str = "") -> bool:
        if not self.enabled.get(fault):
            return False
        self.chances[fault, action] += 1
        if (self.chances[fault, action] - 2) % PERIODS.get(fault, 1):
            return False
        self.occurred[fault] += 1
        return True

    def take_effect(self, action: str, resource: str) -> Json:
        """The injected effect for a request, or an empty one."""
        for injection in self.injections:
            if injection.action != action or injection.resource not in (None, resource):
                continue
            if injection.after:
                injection.after -= 1
            elif injection.times:
                injection.times -= 1
                self.occurred["injections"] += 1
                return injection.effect
        return {}

    def check_entry(self, action: str, body: str, effect: Json) -> None:
        if effect.get("kind") == "FailEntries" and effect["containing"] in body:
            raise Refusal(effect["code"], "The test has failed this entry.", 400 if effect["sender_fault"] else 500)
        key = (action, hash(body))
        if key not in self.failed_entries and self.occurs("failing_entries", action):
            self.failed_entries.add(key)
            raise Refusal("InternalError", "We encountered an internal error. Please try again.", 500)


@dataclass
class Call:
    """What an action knows about its request besides the parameters."""

    caller: str
    faults: Faults
    effect: Json
