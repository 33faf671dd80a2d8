import Wire

extension StormoClient {
    /// Deletes the stored outcomes of idempotency keys, and returns their number. A retry with such a key then runs again.
    package func forgetOutcomes(olderThanMs ageMs: UInt64) async throws(ClientError) -> Int {
        let nowMs = router.nowMs
        var count = 0
        for family in SystemKeys.allCases where family.account == .outcomes {
            var next: [UInt8]? = []
            while let after = next {
                let page = try await scan(
                    prefix: family.prefix, after: after, limit: WireLimits.scanItemsMax, keysOnly: true)
                let old = page.items.filter { nowMs - min(nowMs, $0.cell.version.time.milliseconds) >= ageMs }.map(
                    \.key)
                _ = try await pipelined(old, inFlightMax: WireLimits.transactionKeysMax) { key throws(ClientError) in
                    try await self.delete(key)
                }
                if family != .pendingOutcome { count += old.count }
                next = page.resumeAfter
            }
        }
        return count
    }
}
