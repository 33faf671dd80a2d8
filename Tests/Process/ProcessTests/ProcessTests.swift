import Testing

/// Tests with real processes on loopback. Within one process they run one after another; `Tests/run-lanes` says which
/// suites may run beside each other.
@Suite(.serialized, .timeLimit(.minutes(10))) struct ProcessTests {}
