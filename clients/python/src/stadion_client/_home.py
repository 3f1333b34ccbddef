"""Among separate clusters, finds the one that runs the match which a request names, and keeps the call there."""

import json
import math
import time
from collections.abc import Sequence

from ._endpoint import Endpoint
from ._request import Plan
from ._transport import TransportError
from .cancellation import Cancellation

# Times are in seconds.
LOOKUP = 0.5
PAUSE = 10.0
# A longer outage may have taken the game with it, so the players then get another.
BRIEF_OUTAGE = 2.0
NOT_RUNNING = -1
# Each replacement adds this to a server's generation.
REPLACEMENT = 2


class Home:
    def __init__(self, cancel: Cancellation | None) -> None:
        self._cancel = cancel
        self.endpoint: Endpoint | None = None
        """Gets the first attempt."""
        self.stays_until = 0.0
        """Until then, a failure there does not send the call to another cluster."""
        self.doubts: set[Endpoint] = set()
        """A server in these clusters may have players, so a failover must not make it count as leaked."""

    async def find(self, endpoints: Sequence[Endpoint], last: Endpoint | None, plan: Plan, timeout: float) -> None:
        """`last` gave this process the match's server."""
        labels = plan.body["gameServerSelectors"][0].get("matchLabels") or {}
        match_id = plan.body["metadata"]["annotations"]["match"] if plan.is_match else labels.get("match")
        # A call with less time needs it all for the allocation.
        if not match_id or plan.is_multi_cluster or plan.is_world or len(endpoints) < 2 or timeout < 4 * LOOKUP:
            return
        match = {"namespace": plan.body["namespace"], "fleet": labels.get("agones.dev/fleet"), "matchId": match_id}
        body = json.dumps({**match, "forwarded": {"cacheOnly": True}}).encode()
        started, highest = time.monotonic(), NOT_RUNNING
        for endpoint in endpoints:
            if time.monotonic() - started > timeout / 3:
                break
            generation = await self._generation_at(endpoint, body)
            if generation is not None and endpoint is last:
                last = None
            if generation is not None and generation > highest:
                self.endpoint, highest = endpoint, generation
        if last and highest < REPLACEMENT:
            self.endpoint, self.stays_until = last, started + min(BRIEF_OUTAGE, timeout / 3)
            self.doubts.add(last)
        # A lower generation is a server that the request replaces.
        elif highest >= REPLACEMENT * len(plan.replaces):
            self.stays_until = math.inf

    async def _generation_at(self, endpoint: Endpoint, body: bytes) -> int | None:
        """None if the cluster does not say."""
        if endpoint.has_keys and "current-server" not in endpoint.features:
            return NOT_RUNNING
        started, is_cut = time.monotonic(), False
        is_paused = started < endpoint.lookups_resume_at or (endpoint.lookups_resume_at and endpoint.is_down)
        # A missed match would get a second server, so a quick failure is tried once more.
        for limit in () if is_paused else (LOOKUP, LOOKUP / 2):
            try:
                response = await endpoint.send(body, "/matches/resolve", limit, self._cancel)
            except TransportError as failure:
                is_cut = failure.was_connected and not failure.is_timeout
            else:
                if response.status < 500 and response.status != 429:
                    endpoint.lookups_resume_at, found = 0, response.body or {}
                    return int(found.get("generation", 0)) if found.get("state") == "Running" else NOT_RUNNING
                is_cut = False
            if time.monotonic() - started >= LOOKUP / 2:
                endpoint.lookups_resume_at = started + PAUSE
                break
        # A cluster that takes requests and loses its responses is the one that leaks servers.
        if not is_cut:
            self.doubts.add(endpoint)
        return None
