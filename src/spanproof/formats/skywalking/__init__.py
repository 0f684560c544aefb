"""What SkyWalking's GraphQL API answers when it is asked for a trace."""
