"""Tables as one Parquet file with a row for each record, which other tools can query."""
