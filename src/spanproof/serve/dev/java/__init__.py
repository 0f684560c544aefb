"""What `dev` does for a Java command."""
