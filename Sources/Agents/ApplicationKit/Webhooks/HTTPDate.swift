import Wire

/// The timestamps of HTTP headers (RFC 9110, section 5.6.7).
enum HTTPDate {
    private static let months = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"]

    /// Returns the milliseconds since 1970 of `Sun, 06 Nov 1994 08:49:37 GMT` or one of its two obsolete forms.
    static func milliseconds(_ text: String) -> Int64? {
        var parts = text.split { " ,-:".contains($0) }.dropFirst().map(String.init)
        // The form of `asctime`: Sun Nov  6 08:49:37 1994.
        if parts.count == 6 { parts = [1, 0, 5, 2, 3, 4].map { parts[$0] } + ["GMT"] }
        guard parts.count == 7, parts[6] == "GMT", let month = months.firstIndex(of: parts[1]),
            let day = Int(parts[0]), let year = Int(parts[2]), let hour = Int(parts[3]), let minute = Int(parts[4]),
            let second = Int(parts[5])
        else { return nil }
        let century = parts[2].count > 2 ? 0 : year < 70 ? 2_000 : 1_900
        return CivilTime.milliseconds(
            year: century + year, month: month + 1, day: day, hour: hour, minute: minute, second: second)
    }
}
