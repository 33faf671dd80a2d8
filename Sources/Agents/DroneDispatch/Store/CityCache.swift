import DroneDispatchRules
import Synchronization
import Wire

/// The city that a process has read, so that each version is decoded and planned once, however many requests need it.
final class CityCache: Sendable {
    /// A version of the city with the document that it came from.
    struct Entry: Sendable {
        var version: Ballot
        var document: StoredCity
        var city: City
    }

    typealias Load = Task<Result<Entry, FleetStoreError>, Never>

    private struct State {
        /// The latest version that could be read.
        var good: Entry?
        var latest: (version: Ballot, load: Load)?
        /// When the latest load may be repeated, if it has failed.
        var retryAtMs: Int64?
        var checkedAtMs: Int64?
        var doubt: FleetStoreError?
        var wind = Wind()
        var parts: (parts: StoredCity.Parts, areas: [NoFlyArea])?
    }

    /// The pause before a damaged document is read and reported again, in ms.
    private static let damagedRetryMs: Int64 = 10_000

    private let state = Mutex(State())

    /// The document of the latest version that could be read.
    var document: StoredCity? { state.withLock { $0.good?.document } }

    /// The latest version that was seen.
    var version: Ballot? { state.withLock { $0.latest?.version } }

    /// Why the latest good version may not be the stored one; nil again as soon as a read finds that it is.
    var doubt: FleetStoreError? {
        get { state.withLock { $0.doubt } }
        set { state.withLock { $0.doubt = newValue } }
    }

    /// The latest parts that were read or written, with their areas.
    var parts: (parts: StoredCity.Parts, areas: [NoFlyArea])? {
        get { state.withLock { $0.parts } }
        set { state.withLock { $0.parts = newValue } }
    }

    /// The latest wind that was read.
    var wind: Wind {
        get { state.withLock { $0.wind } }
        set { state.withLock { $0.wind = newValue } }
    }

    /// The latest good version with the areas that are in force at a time.
    func entry(atMs nowMs: Int64) -> Entry? {
        state.withLock { state in
            if let city = state.good?.city, nowMs >= city.nextChangeMs ?? .max { state.good?.city = city.at(nowMs) }
            var entry = state.good
            entry?.city.wind = state.wind
            return entry
        }
    }

    /// Whether the stored version was checked within the last `ms`.
    func isFresh(atMs nowMs: Int64, within ms: Int64) -> Bool {
        state.withLock { $0.checkedAtMs.map { (0..<ms).contains(nowMs - $0) } ?? false }
    }

    /// Returns the load of a version that was just read, or of a later one, and starts it with `decode` if there is none.
    /// - Parameter seenBefore: ``version`` before the read. A read that overlaps with that of a later version is outdated, whereas
    ///   an earlier version that is read afterwards comes from a restored backup.
    func load(
        _ version: Ballot, seenBefore: Ballot?, nowMs: Int64,
        decode: @escaping @Sendable () async throws(FleetStoreError) -> Entry
    ) -> Load {
        state.withLock { state in
            if let latest = state.latest {
                let isOutdated = version < latest.version && latest.version != seenBefore
                if isOutdated || (version == latest.version && nowMs < state.retryAtMs ?? .max) {
                    if state.good?.version == latest.version { (state.checkedAtMs, state.doubt) = (nowMs, nil) }
                    return latest.load
                }
            }
            let load = Load { [previous = state.latest?.load] in
                // Loads end in the order of their versions.
                _ = await previous?.value
                do throws(FleetStoreError) {
                    let entry = try await decode()
                    self.state.withLock { ($0.good, $0.checkedAtMs, $0.retryAtMs, $0.doubt) = (entry, nowMs, nil, nil) }
                    return .success(entry)
                } catch {
                    let pauseMs = if case .damaged = error { Self.damagedRetryMs } else { Int64(0) }
                    self.doubt = error
                    self.state.withLock { if $0.latest?.version == version { $0.retryAtMs = nowMs + pauseMs } }
                    return .failure(error)
                }
            }
            (state.latest, state.retryAtMs) = ((version, load), nil)
            return load
        }
    }
}
