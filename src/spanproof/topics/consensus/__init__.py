"""Consensus: did Raft, Paxos, a broadcast or a two-phase commit keep its promises?"""
