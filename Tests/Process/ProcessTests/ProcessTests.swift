import Testing

/// Tests with real processes on loopback. Within one process they run one after another; `Tests/run` gives each suite a
/// process and namespaces of its own.
@Suite(.serialized, .timeLimit(.minutes(10))) struct ProcessTests {}
