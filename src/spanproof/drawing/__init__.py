"""Drawing code that topics share: waterfalls, space-time diagrams, SVG, tables and JSON."""
