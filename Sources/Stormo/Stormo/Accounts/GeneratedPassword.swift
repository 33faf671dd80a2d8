/// A password that nobody has to think of.
enum GeneratedPassword {
    /// Without letters and digits that are taken for one another.
    private static let letters = Array("abcdefghijkmnopqrstuvwxyzABCDEFGHJKLMNPQRSTUVWXYZ23456789")

    /// 20 letters and digits: 116 random bits.
    static func make() -> String {
        var generator = SystemRandomNumberGenerator()
        return String((0..<20).compactMap { _ in letters.randomElement(using: &generator) })
    }
}
