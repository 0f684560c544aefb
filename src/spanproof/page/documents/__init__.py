"""What the page shows, as JSON. The server answers with these documents, and a report embeds them.

They are the source of the API's schemas and of the page's types. A moment is in microseconds since
the epoch (`_us`), which JavaScript's numbers hold exactly. All text has passed `printable`, and
places on an axis are percentages. These modules import only msgspec.
"""
