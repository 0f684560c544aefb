"""Logs of consensus protocols: etcd's, CCF's, Paxos messages, and any other by a mapping."""
