package import Logging

extension Logger {
    /// The logger to give a `ServiceGroup`, whose debug lines dump every service with all its stored properties.
    package var forServiceGroup: Logger {
        var logger = self
        logger.logLevel = max(logLevel, .info)
        return logger
    }
}
