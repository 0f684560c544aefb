"""`--spanproof-batch`: holds the reports of tests, and checks their spans together."""
