"""What running a user's command needs on Windows, which has no `exec`, signals or process tree."""
