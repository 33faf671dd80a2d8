package import JSON
import Wire

/// The prices of a supply contract, in one currency. Times are those of the building's clocks.
package struct Tariff: Equatable, Sendable {
    /// The most time bands of a tariff.
    package static let bandsMax = 100
    /// The names of the weekdays in JSON and in messages, Monday first.
    package static let weekdayNames = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"]

    /// A price that applies at certain times of the week and the year.
    package struct Band: Equatable, Sendable {
        /// Bands with the same name and price are one line of the bill.
        package var name: String
        /// Per kWh drawn.
        package var price: Double
        /// 0 is Monday. The weekday is that of the priced quarter itself, also after midnight.
        package var weekdays: [Int]
        /// 1 is January.
        package var months: [Int]
        /// Minutes since midnight, a multiple of 15.
        package var fromMinute: Int
        /// The end, which is not included. A band that does not end after its start continues past midnight.
        package var toMinute: Int

        /// Creates a band, by default for all times.
        package init(
            name: String, price: Double, weekdays: [Int] = Array(0..<7), months: [Int] = Array(1...12),
            fromMinute: Int = 0, toMinute: Int = 1_440
        ) {
            (self.name, self.price, self.weekdays, self.months) = (name, price, weekdays, months)
            (self.fromMinute, self.toMinute) = (fromMinute, toMinute)
        }

        fileprivate func covers(minute: Int) -> Bool {
            fromMinute < toMinute
                ? minute >= fromMinute && minute < toMinute : minute >= fromMinute || minute < toMinute
        }
    }

    /// A tax or levy.
    package struct Tax: Equatable, Sendable {
        package var name: String
        /// A price per kWh drawn, or a percentage of all charges including the taxes per kWh.
        package var rate: Double
        /// Whether the rate is a percentage.
        package var isPercent: Bool

        /// Creates a tax without checking its rate.
        package init(name: String, rate: Double, isPercent: Bool) {
            (self.name, self.rate, self.isPercent) = (name, rate, isPercent)
        }
    }

    /// The first local day on which it applies, counted from 1970; nil for the beginning of time.
    package var fromDay: Int64?
    /// The first day on which it no longer applies; nil if it lasts until the next tariff.
    package var toDay: Int64?
    package var taxes: [Tax] = []
    /// Whether the market price of each quarter of an hour is added to the price per kWh.
    package var isDynamic = false
    /// A code of ISO 4217.
    package var currency: String
    /// Per kWh drawn outside all bands.
    package var price: Double
    /// They must not overlap; see ``problems``.
    package var bands: [Band] = []
    /// The credit per kWh exported.
    package var exportPrice = 0.0
    /// The standing charge per calendar day.
    package var standingPerDay = 0.0
    /// The standing charge per calendar month.
    package var standingPerMonth = 0.0
    /// The charge per kW of each month's highest quarter of an hour.
    package var demandPrice = 0.0

    /// Creates a tariff with one price at all times.
    package init(currency: String, price: Double) { (self.currency, self.price) = (currency, price) }

    /// Whether a price depends on the local hour, day or month.
    package var needsZone: Bool {
        !bands.isEmpty || fromDay ?? toDay != nil || [standingPerDay, standingPerMonth, demandPrice] != [0, 0, 0]
    }

    /// One problem for each band that overlaps an earlier one, with a time at which both apply.
    package var problems: [FieldError] {
        bands.enumerated().compactMap { index, band in
            for earlier in bands[..<index] {
                // Two spans of a day overlap only if one contains the start of the other.
                guard let weekday = band.weekdays.first(where: earlier.weekdays.contains),
                    let month = band.months.first(where: earlier.months.contains),
                    let minute = [band.fromMinute, earlier.fromMinute]
                        .first(where: { band.covers(minute: $0) && earlier.covers(minute: $0) })
                else { continue }
                let season = band.months.count < 12 || earlier.months.count < 12 ? " in month \(month)" : ""
                return FieldError(
                    field: "bands[\(index)]",
                    detail:
                        "\"\(band.name)\" overlaps \"\(earlier.name)\": both apply on \(Self.weekdayNames[weekday]) "
                        + "at \(Self.clockText(minute: minute))\(season)")
            }
            return nil
        }
    }

    /// Returns the index of the band that applies at a local time; nil if the base price does.
    func bandIndex(localMs: Int64) -> Int? {
        guard !bands.isEmpty else { return nil }
        let day = CivilTime.floorDivide(localMs, CivilTime.dayMs)
        let minute = Int((localMs - day * CivilTime.dayMs) / 60_000)
        let (weekday, month) = (CivilTime.weekdayAndHour(localMs: localMs).weekday, CivilTime.date(day: day).month)
        return bands.firstIndex {
            $0.covers(minute: minute) && $0.weekdays.contains(weekday) && $0.months.contains(month)
        }
    }

    /// Formats minutes since midnight as in `07:30`.
    package static func clockText(minute: Int) -> String {
        [minute / 60, minute % 60].map { $0 < 10 ? "0\($0)" : "\($0)" }.joined(separator: ":")
    }
}
