"""The chart kit of SVG files and of the page: palette, style, scales, shapes and plots."""
