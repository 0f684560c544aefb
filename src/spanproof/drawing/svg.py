"""The frame of a chart: an SVG document that needs nothing else."""

from spanproof.findings.printable import escaped


def document(width: float, height: float, title: str, style: str, *marks: str) -> str:
    """`title` is text; `style` and `marks` are markup already."""
    head = (
        '<svg xmlns="http://www.w3.org/2000/svg" role="img"\n'
        f' viewBox="0 0 {width} {height}" width="{width}" height="{height}">\n'
        f"<title>{escaped(title)}</title>\n<style>{style}</style>"
    )
    return "\n".join([head, *marks, "</svg>\n"])
