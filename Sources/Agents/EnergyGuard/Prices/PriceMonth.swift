import ApplicationKit
import EnergyGuardRules
import StormoClient
import Wire

/// The market prices of one month (UTC), under `energy:prices:{yyyy-mm}`.
struct PriceMonth: Equatable, Codable, StoredDocument {
    static let prefix = "energy:prices:"

    private var version = 1
    private let startMs: Int64
    /// Per kWh, for each quarter of an hour from the month's start.
    private var prices: [Double?] = []

    init(startMs: Int64) { self.startMs = startMs }

    static func key(atMs ms: Int64) -> Key { Key(prefix + EnergyTime.text(ms).prefix(7)) }

    /// The quarters that have a price, ascending.
    var quarters: [(startMs: Int64, price: Double)] {
        prices.enumerated().compactMap { index, price in
            price.map { (startMs + Int64(index) * QuarterEnergy.lengthMs, $0) }
        }
    }

    mutating func set(_ price: Double, atMs ms: Int64) {
        let index = Int((ms - startMs) / QuarterEnergy.lengthMs)
        prices += repeatElement(nil, count: max(0, index + 1 - prices.count))
        prices[index] = price
    }
}

extension EnergyStore {
    /// The months that two years touch, which fit one transaction.
    private static let priceMonthsTogetherMax = 25

    /// Stores a file's prices, oldest first. They replace those of the same times, so a file that failed halfway can be sent again.
    func store(_ file: PriceFile) async throws(ClientError) {
        let months = Dictionary(grouping: file.quarters) { ConsumptionPeriod.month.start(of: $0.ms, zone: .utc) }
            .sorted { $0.key < $1.key }
        for first in stride(from: 0, to: months.count, by: Self.priceMonthsTogetherMax) {
            try await store(months: months[first...].prefix(Self.priceMonthsTogetherMax))
        }
    }

    private func store(months: ArraySlice<(key: Int64, value: [PriceSeries.Quarter])>) async throws(ClientError) {
        _ = try await documents.transact { attempt throws(ClientError) in
            for (startMs, quarters) in months {
                let key = PriceMonth.key(atMs: startMs)
                var month = try await attempt.read(PriceMonth.self, at: key) ?? PriceMonth(startMs: startMs)
                for (ms, price) in quarters { month.set(price, atMs: ms) }
                try attempt.set(month, at: key)
            }
        }
    }

    /// The prices of the months that touch a range, by the start of each quarter of an hour.
    func marketPrices(in range: Range<Int64>) async throws(ClientError) -> [Int64: Double] {
        var prices: [Int64: Double] = [:]
        let before = PriceMonth.key(atMs: ConsumptionPeriod.month.start(of: range.lowerBound, zone: .utc) - 1)
        try await documents.forEach(
            PriceMonth.self, in: KeyPages(cluster, prefix: PriceMonth.prefix, after: before.bytes), pageLimit: 4
        ) { key, month in
            for (ms, price) in month.quarters { prices[ms] = price }
            return key < PriceMonth.key(atMs: range.upperBound)
        }
        return prices
    }

    /// The first thousand runs of time that have prices, each with the sum of its quarters' prices.
    func pricedSpans() async throws(ClientError) -> [(range: Range<Int64>, sum: Double)] {
        var spans: [(range: Range<Int64>, sum: Double)] = []
        try await documents.forEach(PriceMonth.self, in: KeyPages(cluster, prefix: PriceMonth.prefix), pageLimit: 16) {
            _, month in
            for (ms, price) in month.quarters {
                let run = spans.last?.range.upperBound == ms ? spans.popLast() : nil
                spans.append(((run?.range.lowerBound ?? ms)..<ms + QuarterEnergy.lengthMs, (run?.sum ?? 0) + price))
            }
            return spans.count <= settings.listMax
        }
        return Array(spans.prefix(settings.listMax))
    }
}
