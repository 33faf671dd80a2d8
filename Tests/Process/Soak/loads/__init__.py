"""The kinds of work that run together. Each module sends its requests and checks their effects."""
