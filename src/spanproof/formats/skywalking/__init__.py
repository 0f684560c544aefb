"""Traces as SkyWalking's GraphQL API returns them."""
