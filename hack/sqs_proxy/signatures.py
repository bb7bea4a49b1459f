"""Checks Signature Version 4, because Redrive signs its requests to Lambda itself."""

import hmac
import re
import time
from dataclasses import dataclass
from email.message import Message
from hashlib import sha256
from urllib.parse import quote

from .protocol import Refusal

SECRET_KEY = "made-up-secret"
# The second at which the session expires follows.
TOKEN_PREFIX = "made-up-token-"

AUTHORIZATION = re.compile(r"AWS4-HMAC-SHA256 Credential=([^/]+)/(\S+), ?SignedHeaders=(\S+), ?Signature=(\w+)")
ACCESS_KEY = re.compile(r"A[KS]IA(\d{12})(.+)")
# The key `made-up` stands for this one.
DEFAULT_KEY = "AKIA000000000000admin"


@dataclass
class Signer:
    account: str
    name: str
    region: str


def unknown_key() -> Refusal:
    return Refusal("InvalidClientTokenId", "The security token included in the request is invalid.", 403)


def check_session(token: str) -> None:
    if not token.startswith(TOKEN_PREFIX):
        raise unknown_key()
    if int(token.removeprefix(TOKEN_PREFIX)) < time.time():
        raise Refusal("ExpiredToken", "The security token included in the request is expired", 403)


def sign(target: str, headers: Message, body: bytes, scope: str, signed_names: str) -> str:
    path, _, query = target.partition("?")
    signed = "".join(f"{name}:{' '.join(headers.get(name, '').split())}\n" for name in signed_names.split(";"))
    parts = ["POST", quote(path), "&".join(sorted(query.split("&"))), signed, signed_names, sha256(body).hexdigest()]
    digest = sha256("\n".join(parts).encode()).hexdigest()
    key = f"AWS4{SECRET_KEY}".encode()
    for part in scope.split("/"):
        key = hmac.digest(key, part.encode(), "sha256")
    return hmac.digest(key, f"AWS4-HMAC-SHA256\n{headers['X-Amz-Date']}\n{scope}\n{digest}".encode(), "sha256").hex()


def verify(service: str, target: str, headers: Message, body: bytes) -> Signer:
    authorization = AUTHORIZATION.fullmatch(headers.get("Authorization", ""))
    if not authorization:
        raise Refusal("MissingAuthenticationToken", "Request is missing Authentication Token", 403)
    access_key, scope, signed_names, signature = authorization.groups()
    owner = ACCESS_KEY.fullmatch(DEFAULT_KEY if access_key == "made-up" else access_key)
    if not owner:
        raise unknown_key()
    if access_key.startswith("ASIA"):
        check_session(headers.get("X-Amz-Security-Token", ""))
    _, region, signed_service, _ = scope.split("/")
    if signed_service != service or signature != sign(target, headers, body, scope, signed_names):
        raise Refusal("SignatureDoesNotMatch", "The request signature we calculated does not match yours.", 403)
    return Signer(owner[1], owner[2], region)
