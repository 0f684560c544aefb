"""`/api/view/`: the documents of the page, from the store and its findings."""
