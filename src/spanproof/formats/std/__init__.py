"""STD, the text format in which RAPID and other tools log thread events, with our extensions."""
