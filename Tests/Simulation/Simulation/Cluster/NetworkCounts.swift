/// What a network counted.
struct NetworkCounts: Sendable {
    var sent = 0
    var delivered = 0
    var lost = 0
    var cut = 0
    var late = 0
    var repeated = 0
    var repeatedLate = 0
    var crashes = 0
}
