"""The option that chooses the seeds of the cases."""


def seeds(text):
    first, _, last = text.partition("-")
    return range(int(first), int(last or first) + 1)


def pytest_addoption(parser):
    parser.addoption("--seeds", type=seeds, help="one seed or FIRST-LAST, for test_drawn (default: 1); the first also fixes the ring of test_fixed")


def pytest_generate_tests(metafunc):
    if "seed" in metafunc.fixturenames:
        metafunc.parametrize("seed", metafunc.config.getoption("seeds") or [1])
