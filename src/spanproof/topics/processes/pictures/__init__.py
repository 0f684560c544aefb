"""Draws a transition system as a list, as SVG, or as DOT for Graphviz."""
