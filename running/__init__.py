"""The commands of `./run`. They use only the standard library, and start in the checkout's root."""
