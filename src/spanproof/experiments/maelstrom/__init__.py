"""A host for Maelstrom's nodes: programs in any language that talk JSON on their standard streams.

The protocol, the workloads and the services are those of jepsen-io/maelstrom, doc/, November 2025.
"""
