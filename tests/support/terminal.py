"""What the pictures for terminals print into a pipe."""

from spanproof.drawing.characters import WIDTH_PIPED, as_text
from spanproof.drawing.waterfall import text as waterfall
from spanproof.topics.threads.pictures import text as threads


def render_waterfall(drawing, *, width=WIDTH_PIPED, **options) -> str:
    return as_text(waterfall.lines(drawing, width, **options), width=width, colour=False)


def render_threads(pictures, *, width=WIDTH_PIPED, **options) -> str:
    return as_text(threads.lines(pictures, width, **options), width=width, colour=False)
