"""Closes a channel that still contains a job, so the job is never done."""

from spanproof.runtime.channels.threads import Channel

jobs = Channel(10, name="jobs")
jobs.send("print")
jobs.close()
