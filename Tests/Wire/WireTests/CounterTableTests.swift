import Testing
import Wire

@Suite struct CounterTableTests {
    private func check<Name: CounterName>(_: Name.Type) {
        var table = CounterTable<Name>()
        for (position, counter) in Name.allCases.enumerated() { table[counter] += UInt64(position) }
        #expect(Name.allCases.map { $0.index } == Array(0..<Name.allCases.count))
        #expect(table.items.map { Int($0.value) } == Array(0..<Name.allCases.count))
        let described = Set((Statistic.ofNodes + Statistic.ofClientProcesses).map { "\($0.name): \($0.help)" })
        for counter in Name.allCases {
            #expect(counter.name.hasSuffix("_total") && described.contains(counter.rawValue))
        }
    }

    @Test func `each counter has its own place in the table, a name and a help text`() {
        check(CoreCounter.self)
        check(TimerCounter.self)
        check(MembershipCounter.self)
        check(ClientCounter.self)
    }

    @Test func `tables are added value by value`() {
        var (sum, other) = (CounterTable<TimerCounter>(), CounterTable<TimerCounter>())
        sum[.scheduleSkips] = 2
        other[.scheduleSkips] = 3
        other[.timerFailures] = 1
        sum.add(other)
        #expect(sum.items.map(\.value) == [0, 0, 5, 0, 1, 0])
        #expect(sum.items[2] == NodeStatistics.Item(name: "schedule_skips_total", value: 5))
    }
}
