pytest_plugins = ["seeded"]
