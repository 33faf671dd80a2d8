import CommandKit
import ServiceLifecycle

extension CredentialRenewal: Service {
    /// Renews until the service group shuts down.
    package func run() async { await cancelWhenGracefulShutdown { await renewUntilCancelled() } }
}
