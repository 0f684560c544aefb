"""Logs of consensus protocols: etcd's, CCF's, HashiCorp's, Paxos messages, others by a mapping."""
