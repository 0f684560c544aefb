"""Input of any size: cut into parts by trace, and analysed by an engine. It judges nothing."""
