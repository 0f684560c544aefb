"""The viewer: one page for the server and for HTML reports, and the documents that it shows."""
