import QueueCore
import Wire

/// The opaque proof of one delivery. Its text has 48 hexadecimal digits.
///
/// The random token of the receive is what permits a settlement. The checksum only tells a foreign or mistyped receipt from a
/// stale one.
public struct QueueReceipt: Hashable, Sendable, LosslessStringConvertible {
    let partition: UInt32
    let delivery: QueueDelivery
    private let checksum: UInt64

    // Digits of the fields, in their order in the text.
    private static let partitionDigits = 4
    private static let wordDigits = 16
    private static let checksumDigits = 12
    private static let digits = partitionDigits + 2 * wordDigits + checksumDigits

    init(queueID: UInt64, partition: UInt32, delivery: QueueDelivery) {
        self.partition = partition
        self.delivery = delivery
        let words = (UInt64(partition).littleEndian, delivery.offset.littleEndian, delivery.token.littleEndian)
        checksum = withUnsafeBytes(of: words) { XXH64.hash($0, seed: queueID) } >> (64 - 4 * Self.checksumDigits)
    }

    /// Reads the text of a receipt; nil for text of another form.
    public init?(_ text: String) {
        guard text.utf8.count == Self.digits else { return nil }
        var characters = text.utf8.makeIterator()
        func number(digits: Int) -> UInt64? {
            var number: UInt64 = 0
            for _ in 0..<digits {
                guard let character = characters.next(), let digit = Hex.digit(character) else { return nil }
                number = number << 4 | UInt64(digit)
            }
            return number
        }
        guard let partition = number(digits: Self.partitionDigits), let offset = number(digits: Self.wordDigits),
            let token = number(digits: Self.wordDigits), let checksum = number(digits: Self.checksumDigits)
        else { return nil }
        self.partition = UInt32(partition)
        delivery = QueueDelivery(offset: offset, token: token)
        self.checksum = checksum
    }

    /// The text that `init(_:)` reads.
    public var description: String {
        String(unsafeUninitializedCapacity: Self.digits) { text in
            var end = 0
            func write(_ number: UInt64, digits: Int) {
                for place in 0..<digits {
                    let digit = UInt8(truncatingIfNeeded: number &>> UInt64(4 * (digits - 1 - place))) & 15
                    text[end + place] = digit + (digit < 10 ? UInt8(ascii: "0") : UInt8(ascii: "a") - 10)
                }
                end += digits
            }
            write(UInt64(partition), digits: Self.partitionDigits)
            write(delivery.offset, digits: Self.wordDigits)
            write(delivery.token, digits: Self.wordDigits)
            write(checksum, digits: Self.checksumDigits)
            return end
        }
    }

    func isIssued(by queueID: UInt64) -> Bool {
        partition < WireLimits.partitionsMax
            && self == QueueReceipt(queueID: queueID, partition: partition, delivery: delivery)
    }
}
