import Synchronization
package import Wire

/// A system key that every user depends on, with copies under other keys, so that it stays readable when it loses its majority
/// (docs/internals/gateway.md).
///
/// A change counts once most copies have it, and a reader takes the newest of most copies, so it never finds an earlier value. A copy
/// is valid only under the ring that it names, because a ring of fewer than five members keeps none up to date. A key that never
/// changes needs neither rule.
package final class CopiedKey: Sendable {
    /// Version 1 of the stored form is the ring's epoch, the key's version and its optional value.
    private struct Copy: Sendable {
        let epoch: Epoch
        /// Zero for a key that was never written.
        let version: Ballot
        let value: [UInt8]?

        func isOlder(than other: Copy) -> Bool { (version, epoch) < (other.version, other.epoch) }
    }

    private static let copies = 7
    /// With fewer members, a key loses its majority only when half of the cluster is down.
    private static let membersMin = 5

    private let key: Key
    private let isConstant: Bool
    /// The newest state that this process has read, and whether most copies have it.
    private let latest = Mutex<(copy: Copy, isCopied: Bool)?>(nil)

    /// `key` belongs to the family `SystemKeys.gateway`. It is constant if its first value is never changed or deleted.
    package init(_ key: Key, isConstant: Bool = false) { (self.key, self.isConstant) = (key, isConstant) }

    /// Reads the key at a quorum, or else its copies. Throws if these cannot prove the value.
    package func value(in client: StormoClient) async throws(ClientError) -> [UInt8]? {
        do throws(ClientError) { return try await read(from: client).value } catch {
            guard error.lacksQuorum, Self.keepsCopies(client),
                let copy = isConstant ? await readAnyCopy(from: client) : await readCopies(from: client)
            else { throw error }
            return copy.value
        }
    }

    /// Brings most copies up to date. It must follow each change of the key, and be repeated for changes of the ring.
    package func updateCopies(in client: StormoClient) async throws(ClientError) {
        guard Self.keepsCopies(client) else { return }
        let copy = try await read(from: client)
        guard latest.withLock({ $0?.isCopied != true }) else { return }
        let results = await pipelined(copyKeys, inFlightMax: Self.copies) { key in
            let update = try? await client.update(key) { stored in
                stored.flatMap { Self.decode($0.value) }?.isOlder(than: copy) == false ? .keep : .set(Self.encode(copy))
            }
            return update != nil
        }
        guard 2 * results.count(where: \.self) > Self.copies else {
            throw .noQuorum("too few copies of the key can be written")
        }
        latest.withLock { if let known = $0?.copy, !copy.isOlder(than: known) { $0?.isCopied = true } }
    }

    private static func keepsCopies(_ client: StormoClient) -> Bool {
        client.cluster?.ring?.members.count ?? 0 >= membersMin
    }

    private var copyKeys: [Key] {
        let name = key.bytes.dropFirst(SystemKeys.gateway.prefix.count)
        return (0..<Self.copies).map { Key(SystemKeys.gateway.key("copy/\($0)/").bytes + name) }
    }

    private func read(from client: StormoClient) async throws(ClientError) -> Copy {
        let epoch = client.cluster?.ring?.epoch ?? .none
        let cell = try await client.cell(of: key)
        let copy = Copy(epoch: epoch, version: cell?.version ?? .zero, value: VersionedValue(cell)?.value)
        latest.withLock { if $0?.copy.isOlder(than: copy) ?? true { $0 = (copy, false) } }
        return copy
    }

    /// Only committed values are copied, so one replica of one copy proves a constant.
    private func readAnyCopy(from client: StormoClient) async -> Copy? {
        await client.getEach(copyKeys, consistency: .one).lazy
            .compactMap { (try? $0.get()).flatMap { Self.decode($0.value) } }.first { $0.value != nil }
    }

    private func readCopies(from client: StormoClient) async -> Copy? {
        // A program of an earlier release changes the key without its copies. A surviving replica may have seen that.
        let survivor = SideTask { try? await client.cell(of: self.key, consistency: .one) }
        let results = await client.getEach(copyKeys)
        let survivingVersion = await survivor.value?.version ?? .zero
        let found = results.compactMap { (try? $0.get()).flatMap { Self.decode($0.value) } }
        let answered = results.count { if case .success = $0 { true } else { false } }
        guard 2 * answered > Self.copies, let newest = found.max(by: { $0.isOlder(than: $1) }),
            newest.epoch == client.cluster?.ring?.epoch,
            newest.version >= max(survivingVersion, latest.withLock { $0?.copy.version } ?? .zero)
        else { return nil }
        return newest
    }

    private static func encode(_ copy: Copy) -> [UInt8] {
        var writer = ByteWriter()
        writer.integer(UInt8(1))
        writer.integer(copy.epoch.rawValue)
        writer.ballot(copy.version)
        writer.bool(copy.value != nil)
        return writer.bytes + (copy.value ?? [])
    }

    private static func decode(_ bytes: [UInt8]) -> Copy? {
        try? ByteReader.read(bytes, version: 1, of: "a copy of a key") { reader throws(WireError) in
            let epoch = Epoch(try reader.integer("epoch"))
            let version = try reader.ballot("version")
            let hasValue = try reader.bool("has value")
            let value = reader.rest()
            return Copy(epoch: epoch, version: version, value: hasValue ? value : nil)
        }
    }
}
