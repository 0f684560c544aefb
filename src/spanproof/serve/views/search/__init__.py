"""`/api/view/search`: traces of the whole store, step by step."""
