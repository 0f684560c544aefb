"""What only several topics know together. It takes their values, never their sentences."""
