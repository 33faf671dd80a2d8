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
    private static let fieldDigits = [partitionDigits, wordDigits, wordDigits, checksumDigits]
    private static let digits = partitionDigits + 2 * wordDigits + checksumDigits
    /// The value of each byte, or 16 if it is no digit. Branches on random digits would be mispredicted half of the time.
    private static let digitValues = (UInt8.min ... .max).map { Hex.digit($0) ?? 16 }

    init(queueID: UInt64, partition: UInt32, delivery: QueueDelivery) {
        self.partition = partition
        self.delivery = delivery
        let words = (UInt64(partition).littleEndian, delivery.offset.littleEndian, delivery.token.littleEndian)
        checksum = withUnsafeBytes(of: words) { XXH64.hash($0, seed: queueID) } >> (64 - 4 * Self.checksumDigits)
    }

    /// Reads the text of a receipt; nil for text of another form.
    public init?(_ text: String) {
        guard text.utf8.count == Self.digits else { return nil }
        var text = text
        let values = Self.digitValues
        let fields = text.withUTF8 { characters -> SIMD4<UInt64>? in
            var (numbers, start, seen) = (SIMD4<UInt64>(repeating: 0), 0, UInt8(0))
            for (field, digits) in Self.fieldDigits.enumerated() {
                for character in characters[start..<start + digits] {
                    let value = values[Int(character)]
                    numbers[field] = numbers[field] << 4 | UInt64(value)
                    seen |= value
                }
                start += digits
            }
            return seen < 16 ? numbers : nil
        }
        guard let fields else { return nil }
        partition = UInt32(fields[0])
        delivery = QueueDelivery(offset: fields[1], token: fields[2])
        checksum = fields[3]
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
