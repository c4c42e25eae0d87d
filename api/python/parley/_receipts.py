"""What an answer tells of the replicas."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class TraceRow:
    """One step of a request with `trace=True`.

    Attributes:
        node: The id of the node that was asked.
        address: Its address.
        what: What it was asked for, such as "write", "read" or "repair".
        sent_us: When it was asked, in microseconds since the request began.
        answered_us: When it answered, or -1 if it had not yet.
        outcome: "ok", the code of an error, or "" without an answer.
    """

    node: str
    address: str
    what: str
    sent_us: int
    answered_us: int
    outcome: str


@dataclass(frozen=True, slots=True)
class Replica:
    """What a receipt says of one replica.

    Attributes:
        node: Its id.
        address: Its address.
        state: One of durable, memory, pending, hinted, failed and no_answer.
        hint_holder: The address of the node that keeps the write for it, if it is hinted.
        dc: Its data centre, if there are any.
    """

    node: str
    address: str
    state: str
    hint_holder: str
    dc: str = ""


@dataclass(frozen=True, slots=True)
class Receipt:
    """What was known of a write's replicas when the answer left.

    Attributes:
        version: The name of this write.
        context: The context for your next write of the key. It covers no sibling that you have not
            seen.
        level: The level at which the key was written.
        required: How many replicas that level needs.
        replicas: The state of each replica.
        hint_holders: The addresses of the nodes that keep the write for an absent replica.
        found: After `expire`, whether the key had a value.
        trace: The steps of the request, with `trace=True`.
        dc: The data centre of the node that answered, if there are any.
        is_degraded: What the call has read may be older than its `at_least` or session demands.
        is_partial: As in `Read`.
    """

    version: str
    context: bytes
    level: str | int
    required: int
    replicas: tuple[Replica, ...]
    hint_holders: tuple[str, ...]
    found: bool
    trace: tuple[TraceRow, ...]
    dc: str = ""
    is_degraded: bool = False
    is_partial: bool = False
