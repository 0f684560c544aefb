"""Three lines that each load a relation."""


def describe(ticket):
    notes = getattr(ticket.notes, "all", lambda: ticket.notes)
    return {
        "author": ticket.author.name,
        "queue": ticket.queue.name,
        "notes": [note.name for note in notes()],
    }
