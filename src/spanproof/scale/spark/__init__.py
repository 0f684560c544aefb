"""The engine on Apache Spark, and its DataFrames as input. It needs the extra `spark`."""
