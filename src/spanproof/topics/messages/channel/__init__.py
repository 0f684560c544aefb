"""Channels: messages that were lost, duplicated, reordered or never received."""
