"""The option that chooses the seeds of the drawn cases."""


def seeds(text):
    first, _, last = text.partition("-")
    return range(int(first), int(last or first) + 1)


def pytest_addoption(parser):
    parser.addoption("--seeds", type=seeds, default=[1], help="one seed or FIRST-LAST, for test_drawn (default: 1)")


def pytest_generate_tests(metafunc):
    if "seed" in metafunc.fixturenames:
        metafunc.parametrize("seed", metafunc.config.getoption("seeds"))
