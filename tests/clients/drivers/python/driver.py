"""Runs the commands of ../../driver.ts. Every other client uses threads directly, and the rest asyncio."""

import asyncio
import dataclasses
import json
import pickle
import re
import sys
import threading
import time
import traceback
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextvars import ContextVar
from pathlib import Path
from typing import Any, cast

import stadion_client as stadion

objects: dict[int, Any] = {}
cancellations: dict[int, Callable[[], object]] = {}
is_blocking: dict[int, bool] = {}
tasks: set[asyncio.Task[None]] = set()
output = threading.Lock()
trace = ContextVar("trace", default="")


def add_headers(headers: dict[str, str]) -> None:
    if trace.get():
        # The client must leave out the last two.
        headers.update({"traceparent": trace.get(), "content-length": "1", "baggage": "a\r\n\r\nb"})


def arguments(given: dict[str, Any], **converters: Callable[[Any], Any]) -> dict[str, Any]:
    named = {re.sub(r"[A-Z]", lambda found: f"_{found[0].lower()}", name): value for name, value in given.items()}
    if "timeout_ms" in named:
        named["timeout"] = named.pop("timeout_ms") / 1000
    return {name: converters[name](value) if name in converters else value for name, value in named.items()}


def one(kind: type, **converters: Callable[[Any], Any]) -> Callable[[Any], Any]:
    return lambda given: kind(**arguments(given, **converters))


def many(kind: type, **converters: Callable[[Any], Any]) -> Callable[[Any], Any]:
    return lambda given: [one(kind, **converters)(each) for each in given]


def by_name(kind: type, **converters: Callable[[Any], Any]) -> Callable[[Any], Any]:
    return lambda given: {name: one(kind, **converters)(each) for name, each in given.items()}


CONVERTERS = {
    "selectors": many(
        stadion.Selector,
        match_expressions=many(stadion.Expression),
        counters=by_name(stadion.CounterSelector),
        lists=by_name(stadion.ListSelector),
    ),
    "seats": one(stadion.Seats),
    "policy_selector": one(stadion.LabelSelector),
    "latencies": many(stadion.Latency, ms=lambda ms: ms and float(ms)),
    "counters": by_name(stadion.CounterAction, amount=int),
    "lists": by_name(stadion.ListAction),
    "priorities": many(stadion.Priority),
}


def camel(fields: Any) -> dict[str, Any]:
    return {re.sub(r"_(.)", lambda found: found[1].upper(), name): value for name, value in fields.items()}


def write(line: object) -> None:
    with output:
        print(json.dumps(line), flush=True)


def describe(result: Any) -> Any:
    if isinstance(result, stadion.MatchPage):
        return {**camel(vars(result)), "matches": [describe(each) for each in result.matches]}
    if not isinstance(result, stadion.Allocation | stadion.Match):
        return result
    fields = dataclasses.asdict(pickle.loads(pickle.dumps(result)))
    for group in ["counters", "lists"] if isinstance(result, stadion.Allocation) else ["counters"]:
        for each in fields[group].values():
            each.update({name: str(value) for name, value in each.items() if name != "values"})
    if isinstance(result, stadion.Match):
        fields["times"] = camel(fields["times"])
    return camel(fields)


def describe_error(error: BaseException, client: object) -> dict[str, object]:
    kind, reason = type(error).__name__.removesuffix("Error"), getattr(error, "reason", "")
    text = traceback.format_exc() + repr([error, vars(error), client])
    parameters = getattr(error, "parameters", ())
    return {"kind": kind, "reason": reason, "parameters": parameters, "message": str(error), "text": text}


async def list_matches(client: Any, blocks: bool, request: dict[str, Any]) -> object:
    matches: list[object] = []
    try:
        if blocks:
            await asyncio.to_thread(matches.extend, map(describe, client.list_matches(**request)))
        else:
            async for match in client.list_matches_async(**request):
                matches.append(describe(match))
    except stadion.AllocatorError as error:
        return {"matches": matches, "error": describe_error(error, client)}
    return {"matches": matches}


def load(given: dict[str, Any]) -> Any:
    if "match" in given:
        return arguments(given["match"])
    return json.loads(given.get("json") or json.dumps(dataclasses.asdict(objects[given["stored"]])))


async def follow(client: stadion.AllocatorClient, number: int, command: dict[str, Any]) -> None:
    def send(**event: object) -> None:
        write({"id": number, "event": event})

    def read() -> Any:
        file = json.loads(Path(command["file"]).read_text())
        send(round=True)
        # A blocking function cannot be interrupted, so it needs a timeout of its own.
        if file["fault"] == "throws" or (file["fault"] and is_blocking[number]):
            raise OSError("the database is down")
        return asyncio.Event().wait() if file["fault"] else [load(each) for each in file["results"]]

    def on_error(error: Exception, about: stadion.MatchName) -> None:
        send(error=describe_error(error, client), about=camel(about))

    def blocking(cancel: stadion.Cancellation) -> None:
        for end in client.ended_matches(read, on_error=on_error, cancel=cancel):
            send(end=describe(end))
            time.sleep(command["consumeMs"] / 1000)

    if is_blocking[number]:
        cancellation = stadion.Cancellation()
        cancellations[number] = cancellation.cancel
        return await asyncio.to_thread(blocking, cancellation)
    cancellations[number] = cast(asyncio.Task[None], asyncio.current_task()).cancel
    async for end in client.ended_matches_async(read, on_error=on_error):
        send(end=describe(end))
        await asyncio.sleep(command["consumeMs"] / 1000)


async def run(number: int, op: str, command: dict[str, Any]) -> object:
    if op == "open":
        objects[number] = stadion.AllocatorClient(**arguments(command["options"]), add_headers=add_headers)
        is_blocking[number] = sum(isinstance(it, stadion.AllocatorClient) for it in objects.values()) % 2 == 0
        return None
    if op == "cancel":
        return cancellations[command["of"]]()
    target, is_blocking[number] = objects[command["of"]], is_blocking[command["of"]]
    if op == "close":
        return target.close()
    if op == "endedMatches":
        await follow(target, number, command)
        return None
    request = arguments({**command["request"], **command.get("match", {})}, **CONVERTERS)
    if op == "listMatches":
        return await list_matches(target, is_blocking[number], request)
    if "stored" in command:
        request["match"] = load(command)
    method = "confirm" if op == "confirmMatch" else re.sub(r"[A-Z]", lambda found: f"_{found[0].lower()}", op)
    if is_blocking[number]:
        cancellation = stadion.Cancellation()
        cancellations[number] = cancellation.cancel
        objects[number] = await asyncio.to_thread(getattr(target, method), cancel=cancellation, **request)
    else:
        call = asyncio.create_task(getattr(target, f"{method}_async")(**request))
        cancellations[number] = call.cancel
        objects[number] = await call
    return describe(objects[number])


async def serve(command: dict[str, Any]) -> None:
    trace.set(command.get("traceparent", ""))
    try:
        reply = {"result": await run(command["id"], command["op"], command)}
    except BaseException as error:
        reply = {"error": describe_error(error, objects.get(command.get("of", 0)))}
    write({"id": command["id"], **reply})


async def main() -> None:
    asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(100))
    while line := await asyncio.to_thread(sys.stdin.readline):
        tasks.add(asyncio.create_task(serve(json.loads(line))))


asyncio.run(main())
