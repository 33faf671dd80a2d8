import CommandKit
import Logging
import Settings

/// A certificate that is not valid now can become so without a restart: a host that boots without a real-time clock is set right
/// later, and a file can be renewed. A service therefore waits for it, because its manager would not restart it after an exit with 78.
enum CertificateWait {
    private static let pause = Duration.seconds(1)
    /// The reason is logged again after so many pauses.
    private static let reminderPauses = 60

    /// Repeats `read` while only the date is wrong.
    static func untilValid<Contents>(
        _ logger: Logger, _ read: () async throws(ConfigurationError) -> Contents
    ) async throws -> Contents {
        var pauses = 0
        while true {
            do throws(ConfigurationError) { return try await read() } catch {
                guard case .notValidNow(let reason) = error else { throw error }
                if pauses % reminderPauses == 0 {
                    logger.error(
                        "waiting until this host's clock is set right, or the certificate is renewed: \(reason)")
                }
            }
            try await Task.sleep(for: pause)
            pauses += 1
        }
    }
}
