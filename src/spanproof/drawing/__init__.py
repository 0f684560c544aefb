"""What several topics draw with: waterfalls, space-time diagrams, SVG marks, tables, JSON text."""
