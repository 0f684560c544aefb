"""The directory in which `spanproof serve` keeps the requests that it has acknowledged.

Requests are appended to a log. A full log is sealed into a compressed, indexed segment, and the
oldest segments are evicted. One process writes; any number read, without a lock.
"""
