"""Logs of consensus protocols: Raft servers, etcd, CCF, Paxos, and others through a mapping."""
