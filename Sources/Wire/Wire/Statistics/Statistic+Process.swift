extension Statistic {
    package static let processCpuUs = Statistic("process_cpu_us_total", "CPU time of the process, user and system.")
    package static let processResidentBytes = Statistic(
        "process_resident_bytes", "Memory of the process that is in RAM.")
    package static let processOpenFiles = Statistic(
        "process_open_files", "Files and connections that the process has open.")
    package static let certificateValidMs = Statistic(
        "certificate_valid_ms", "Time until the certificate of the node expires.")
    package static let credentialsUnusable = Statistic(
        "credentials_unusable",
        "Whether the secrets or certificates on disk cannot be used: 1 when a restart would fail.")
    package static let processUptimeMs = Statistic("process_uptime_ms", "Time since the process started.")
    package static let logLinesDropped = Statistic(
        "log_lines_dropped_total", "Lines that the process has dropped because its log did not take them.")
    /// The same number in a gateway or an agent, which may have several certificates.
    static let firstCertificateValidMs = Statistic(
        certificateValidMs.name, "Time until the first certificate of the process expires.")

    /// Without the certificate, whose help depends on the kind of process.
    static let ofProcess = [
        processCpuUs, processResidentBytes, processOpenFiles, credentialsUnusable, processUptimeMs, logLinesDropped,
    ]
}
