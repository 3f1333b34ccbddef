"""Decodes the JSON form of protobuf messages."""

import json
import re
from dataclasses import fields, is_dataclass
from typing import Any, cast, get_args, get_origin

from .errors import Code, SdkError

MAX_MESSAGE_BYTES = 16 * 1024 * 1024

type Fields = dict[str, object]


def malformed(reason: object) -> SdkError:
    return SdkError(Code.INTERNAL, f"malformed response: {reason}")


def parse(data: bytes) -> Fields:
    if len(data) > MAX_MESSAGE_BYTES:
        raise malformed(f"message exceeds {MAX_MESSAGE_BYTES} bytes")
    try:
        value = json.loads(data)
    except (ValueError, RecursionError) as error:
        raise malformed(error) from error
    if not isinstance(value, dict):
        raise malformed(f"expected an object, got {type(value).__name__}")
    return value


def decode[T](kind: type[T], value: object) -> T:
    """Converts a JSON value to a scalar, list, dict or dataclass. None becomes the zero value."""
    return cast(T, _convert(kind, value))


def _convert(kind: Any, value: Any) -> object:
    json_type: Any = dict if is_dataclass(kind) else get_origin(kind) or kind
    if value is None:
        value = json_type()
    if kind is int and isinstance(value, str) and re.fullmatch(r"-?[0-9]{1,19}", value):
        return int(value)
    if type(value) is not json_type:
        raise malformed(f"expected {json_type.__name__}, got {type(value).__name__}")
    if is_dataclass(kind) and isinstance(kind, type):
        return kind(*(_convert(field.type, value.get(field.name)) for field in fields(kind)))
    if json_type is list:
        return [_convert(get_args(kind)[0], item) for item in value]
    if json_type is dict:
        return {key: _convert(get_args(kind)[1], item) for key, item in value.items()}
    return value
