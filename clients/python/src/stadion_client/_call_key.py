"""A call's idempotency key.

The allocator decides which server a match has, so a new key only tells it to leave a cluster.
All other changes are for Agones, where the client has to replace a server.
"""

from ._request import Plan, digest

# Ends a key that is sent with only the selectors for Ready servers, so that a repeat with that key is the same request.
READY_ONLY = "-ready"


class CallKey:
    def __init__(self, plan: Plan, first: str) -> None:
        self._plan, self.value = plan, first
        # The servers and clusters that earlier keys led to.
        self._passed: list[str] = []
        if plan.replaces:
            self.avoid(",".join(plan.replaces))

    @property
    def is_ready_only(self) -> bool:
        return self.value.endswith(READY_ONLY) and bool(self._plan.ready_selectors)

    def avoid(self, name: str) -> bool:
        """The key depends only on what it avoids, so a repeat finds the same server. False if the name is not new."""
        times = self._passed.count(name)
        self._passed.append(name)
        self.value = digest(f"{self._plan.identity}\n{name}\n{times}")
        return times == 0

    def pass_server(self, name: str) -> bool:
        """Follows a response with an ended or lost server. False if no key can avoid it."""
        if name not in self._plan.replaces:
            self.avoid(name)
        elif self._plan.ready_selectors and not self.is_ready_only:
            self.value += READY_ONLY
        else:
            return False
        return True
