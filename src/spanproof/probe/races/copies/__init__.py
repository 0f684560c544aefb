"""Private copies of databases. Each is made when a worker first connects to its original."""
