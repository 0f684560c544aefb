"""The page of the server and of HTML reports, and its documents. It is given plain values."""
