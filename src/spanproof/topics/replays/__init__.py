"""The check `replay`: the races between requests that `dev --races` has proven."""
