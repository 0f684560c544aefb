"""`/api/import`: a file in any format → stored requests."""
