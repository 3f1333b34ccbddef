"""Among separate clusters, finds the one that runs the match which a request names, and keeps the call there."""

import json
import math
import time
from collections.abc import Sequence
from contextlib import suppress
from typing import Any

from ._endpoint import Endpoint
from ._request import Plan
from ._transport import TransportError
from .cancellation import Cancellation, at_once

# Times are in seconds. This is enough for a new TLS connection with a round-trip time of 350 ms.
LOOKUP = 1.5
MIN_LOOKUP = 0.5
# A lookup takes more than a quarter of the timeout only if this much is left for the allocation.
RESERVE = 2.5
QUICK = 0.25
MAX_PAUSE = 10.0
# A longer outage may have taken the game with it, so the players then get another.
BRIEF_OUTAGE = 2.0
NOT_RUNNING = -1
# Each replacement adds this to a server's generation.
REPLACEMENT = 2


def _generation(body: dict[str, Any]) -> int:
    return int(body.get("generation", 0)) if body.get("state") == "Running" else NOT_RUNNING


class Home:
    def __init__(self, cancel: Cancellation | None) -> None:
        self._cancel = cancel
        self.endpoint: Endpoint | None = None
        """Gets the first attempt."""
        self.stays_until = 0.0
        """Until then, a failure there does not send the call to another cluster."""
        self.superseded: list[Endpoint] = []
        """These clusters would offer a server that no longer counts."""

    async def find(self, endpoints: Sequence[Endpoint], last: Endpoint | None, plan: Plan, timeout: float) -> None:
        """`last` gave this process the match's server."""
        labels = plan.body["gameServerSelectors"][0].get("matchLabels") or {}
        match_id = plan.body["metadata"]["annotations"]["match"] if plan.is_match else labels.get("match")
        limit = min(LOOKUP, max(timeout / 4, timeout - RESERVE))
        # A call with less time needs it all for the allocation.
        if not match_id or plan.is_multi_cluster or plan.is_world or len(endpoints) < 2 or limit < MIN_LOOKUP:
            return
        match = {"namespace": plan.body["namespace"], "fleet": labels.get("agones.dev/fleet"), "matchId": match_id}
        body = json.dumps({**match, "forwarded": {"cacheOnly": True}}).encode()
        started = time.monotonic()
        replies = await at_once([self._look_up(each, body, limit) for each in endpoints], self._cancel)
        found = {each: reply for each, reply in zip(endpoints, replies, strict=True) if reply is not None}
        best = max(found, key=lambda each: (_generation(found[each]), found[each].get("startedAt", "")), default=None)
        highest = _generation(found[best]) if best else NOT_RUNNING
        if last and last not in found and highest < REPLACEMENT:
            self.endpoint, self.stays_until = last, started + min(BRIEF_OUTAGE, timeout / 3)
        elif best and found[best].get("gameServerName") in plan.replaces:
            # Concurrent replacements agree only within a cluster.
            self.endpoint = best
        elif best and highest != NOT_RUNNING:
            self.endpoint = best
            # A replacement does not wait for a server that may only have leaked.
            follows_lost = any(each.get("gameServerName") in plan.replaces for each in found[best].get("servers", ()))
            if not plan.replaces or highest > 0 or follows_lost:
                self.stays_until = math.inf
            self.superseded = [each for each in found if NOT_RUNNING < _generation(found[each]) < highest]

    async def _look_up(self, endpoint: Endpoint, body: bytes, limit: float) -> dict[str, Any] | None:
        """None if the cluster does not say."""
        started = time.monotonic()
        if endpoint.lookups_silent_since and (started < endpoint.lookups_resume_at or endpoint.is_down):
            return None
        # A missed match would get a second server, so a failure is tried once more.
        elapsed = 0.0
        for _ in range(2):
            with suppress(TransportError):
                response = await endpoint.send(body, "/matches/resolve", limit - elapsed, self._cancel)
                if response.status < 500 and response.status != 429:
                    endpoint.lookups_silent_since = 0
                    return response.body or {}
            if (elapsed := time.monotonic() - started) >= limit - QUICK:
                break
        if elapsed < QUICK:
            return None
        # The pause grows with the silence, so that one lost request causes none.
        since = endpoint.lookups_silent_since = endpoint.lookups_silent_since or started
        endpoint.lookups_resume_at = started + min(MAX_PAUSE, 4 * (started - since))
        # After a second timeout, checks in the background take over, so that no more players wait.
        if min(started - since, elapsed) > LOOKUP - QUICK:
            endpoint.mark_down(started)
        return None
