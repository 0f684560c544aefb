"""The one reader of the store: an index of spans in columns, and whole traces by their ids."""
