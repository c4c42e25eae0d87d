"""The deciders: whom to ask, when to retry, and what may be said in the end.

They have no clock, socket or chance. Times are seconds of a monotonic clock unless a name says
otherwise. Their counterparts in api/client follow the same rules.
"""
