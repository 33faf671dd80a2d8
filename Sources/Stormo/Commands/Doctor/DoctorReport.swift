import CommandKit
import Diagnosis
import Settings
import StormoClient
import Wire

/// What `stormo doctor` has found.
struct DoctorReport: Encodable, Sendable {
    /// One thing that was looked at.
    struct Check: Encodable, Sendable {
        let name: String
        /// That of its problems, or `unknown`.
        let severity: String
        /// What is well, in a few words; empty when there are problems or notes.
        let text: String
        let problems: [Problem]
        /// Findings that need no action and leave the severity alone.
        var notes: [String] = []
    }

    /// What there is to say of a check without problems.
    private enum Finding {
        case well(String)
        /// Nothing was found out, and why.
        case unknown(String)
        /// Nothing needs action, but the operator should know this.
        case noted([String])
    }

    /// The worst of all checks.
    let severity: Severity
    private(set) var checks: [Check]

    init(_ answers: ClusterAnswers, _ reached: [NodeID: Reach], applications: [Problem] = []) {
        let diagnosis = ClusterDiagnosis(answers)
        let (problems, model) = (diagnosis.problems + applications, diagnosis.model)
        func check(_ subject: DoctorSubject, _ finding: Finding) -> Check {
            let (name, found) = (subject.rawValue, problems.filter { DoctorSubject(of: $0.kind) == subject })
            guard found.isEmpty else {
                return Check(name: name, severity: Severity.worst(found).rawValue, text: "", problems: found)
            }
            return switch finding {
            case .well(let text): Check(name: name, severity: Severity.ok.rawValue, text: text, problems: [])
            case .noted(let notes):
                Check(name: name, severity: Severity.ok.rawValue, text: "", problems: [], notes: notes)
            case .unknown(let reason):
                Check(name: name, severity: "unknown", text: "not known\(reason)", problems: [])
            }
        }
        let cluster = answers.cluster
        let members = cluster.ringMembers
        let heard = members.count { answers.peers[$0.id] != nil }
        let extent = heard < members.count ? ", as far as \(heard) of \(members.count) nodes report" : ""
        let hosts = cluster.ring.flatMap { $0.layout.usesHosts ? $0.layout.hosts.count : nil }
        let onHosts = hosts.map { ", on \($0) \($0 == 1 ? "host" : "hosts")" } ?? ""
        let withoutRing = Finding.unknown(" before there is a ring")
        /// What is said of nodes together is not known of one alone.
        func together(_ text: String) -> Finding {
            if cluster.ring == nil { return withoutRing }
            return heard < min(2, members.count)
                ? .unknown(": \(heard) of \(members.count) nodes \(heard == 1 ? "answers" : "answer")")
                : .well(text + extent)
        }
        let silent = cluster.ringMembers.filter { member in
            cluster.state(of: member.id) == .alive
                && reached.contains { node, reach in
                    cluster.state(of: node) == .alive
                        && reach.peers.contains { $0.node == member.id && $0.roundTripUs == nil }
                }
        }.map(\.name).sorted()
        let versions = Set(answers.about.values.map(\.version)).sorted()
        let topics = (try? answers.topics.get()) ?? []
        let trips = reached.values.flatMap(\.peers).compactMap(\.roundTripUs)
        let slowest = trips.max().map { ", the slowest answer took \(Text.time(ms: Double($0) / 1_000))" } ?? ""
        let disks = answers.statistics.compactMap { try? $0.statistics.get() }.compactMap {
            statistics -> (percent: Double, contents: String)? in
            guard let size = statistics[.storageDiskSizeBytes], size > 0 else { return nil }
            return (
                100 * Double(statistics[.storageDiskFreeBytes] ?? 0) / Double(size), DiskContents(statistics).clause
            )
        }
        let free =
            disks.min(by: <).map {
                Finding.well("\(Text.fixed($0.percent, digits: 0)) % free on the fullest\(extent)\($0.contents)")
            }
            ?? .unknown(" how much is free")
        let validMs = answers.statistics.compactMap { (try? $0.statistics.get())?[.certificateValidMs] }.min()
        let isHeard = answers.statistics.contains { (try? $0.statistics.get()) != nil }
        let certificates =
            validMs.map { Finding.well("the first one expires in \(Text.duration(ms: $0))") }
            ?? (isHeard ? .well("none, nodes go without TLS") : .unknown(""))
        let working = "\(members.count - model.faulty.count) of \(members.count) work\(onHosts)"
        let clockNotes = ClusterTimeHealth(answers).notes
        checks =
            [
                check(.keys, Self.keys(model)),
                check(
                    .nodes,
                    cluster.ring == nil ? withoutRing : model.faulty.isEmpty ? .well(working) : .noted([working])),
                check(
                    .connections,
                    silent.isEmpty
                        ? together(
                            (members.allSatisfy { cluster.state(of: $0.id) == .alive }
                                ? "every node reaches every other one" : "those that live reach each other") + slowest)
                        : .unknown(": others had no answer from \(silent.joined(separator: ", ")) within 1 s")),
                check(.clocks, clockNotes.isEmpty ? together("they agree") : .noted(clockNotes)),
                check(.disks, free),
                check(.storage, Self.storage(answers)),
                check(
                    .topics,
                    .well(
                        "\(topics.reduce(0) { $0 + $1.partitions.count }) partitions of \(topics.count) topics are replicated"
                    )
                ),
                check(
                    .queues,
                    cluster.ring == nil ? withoutRing : Self.queues(answers)),
                check(.latency, Self.latency(answers)),
                check(.redundancy, Self.redundancy(answers, model) ?? withoutRing),
                check(.certificates, certificates),
                check(
                    .versions,
                    versions.isEmpty ? .unknown("") : together(versions.joined(separator: ", ") + " on all nodes")),
                check(.settings, together("those that must agree do")),
            ] + (applications.isEmpty ? [] : [check(.applications, .well(""))])
        if let backups = Self.backups(answers) { checks.append(check(.backups, backups)) }
        severity = .worst(problems)
    }

    private static func keys(_ model: Availability) -> Finding {
        model.without(model.members(.unknown)).servesAllKeys(.write)
            ? .well("every key can be read and written") : .unknown(": too few nodes answer here")
    }

    /// Nil without a schedule.
    private static func backups(_ answers: ClusterAnswers) -> Finding? {
        let notes = BackupHealth(answers.backups).notes
        guard notes.isEmpty else { return .noted(notes) }
        guard let status = answers.backups, status.intervalMs != nil else { return nil }
        guard let ageMs = status.ageMs else { return .unknown(" before the first one is saved") }
        return .well("the last one is \(Text.duration(ms: ageMs)) old")
    }

    private static func storage(_ answers: ClusterAnswers) -> Finding {
        let health = KeyStorageHealth(answers)
        guard let summary = health.summary else { return .unknown(": no node reports it") }
        return health.notes.isEmpty ? .well(summary) : .noted(health.notes + [summary])
    }

    private static func queues(_ answers: ClusterAnswers) -> Finding {
        guard let queues = answers.queues else { return .unknown(": they could not be listed") }
        let notes = QueueHealth(answers).notes
        guard notes.isEmpty else { return .noted(notes) }
        return .well(queues.isEmpty ? "there are none" : "no lost records and no dead letters")
    }

    private static func latency(_ answers: ClusterAnswers) -> Finding {
        let notes = Delays(answers).notes + TrailingNodes(answers.statistics).notes(in: answers.cluster)
        guard notes.isEmpty else { return .noted(notes) }
        let count = answers.statistics.count { (try? $0.statistics.get())?[.recentPauses] != nil }
        guard count > 0 else { return .unknown(": no node reports it") }
        let total = answers.statistics.count
        let extent = count < total ? ", as far as \(count) of \(total) nodes report" : ""
        return .well("no recurring delays in the last minute\(extent)")
    }

    /// Nil without a ring.
    private static func redundancy(_ answers: ClusterAnswers, _ model: Availability) -> Finding? {
        guard let count = model.failuresTolerated else { return nil }
        let unit = answers.cluster.ring?.layout.usesHosts == true ? "host" : "node"
        var notes = Redundancy(answers).notes
        if !model.faulty.isEmpty || count == 0 && notes.isEmpty {
            notes.append(
                "\(count == 0 ? "no further node" : Text.counted(UInt64(count), "further node")) may fail at present")
        }
        notes += HostHealth(answers).notes + ZoneLoss(answers, model).notes + SlowLinks(answers).notes
        return notes.isEmpty
            ? .well("keys and topics are replicated to tolerate \(Text.counted(UInt64(count), "failed \(unit)"))")
            : .noted(notes)
    }

    /// The same with notes about tokens that expire soon. They leave the severity alone, since some are meant to.
    func noting(expiringTokens tokens: [(name: String, ms: UInt64)]) -> DoctorReport {
        guard !tokens.isEmpty else { return self }
        var notes = tokens.prefix(5).map {
            "the token '\($0.name)' expires in \(Text.duration(ms: $0.ms)): stormo token rotate \($0.name)"
        }
        if tokens.count > notes.count {
            notes.append("\(tokens.count - notes.count) more expire soon: stormo token list")
        }
        var report = self
        report.checks.append(
            Check(name: "tokens", severity: Severity.ok.rawValue, text: "", problems: [], notes: notes))
        return report
    }

    var lines: [String] {
        let width = checks.map(\.name.count).max() ?? 0
        var lines: [String] = []
        for check in checks {
            let name = Text.padded(check.name, width)
            if check.problems.isEmpty, check.notes.isEmpty {
                lines.append("\(Text.padded(check.severity, 7))  \(name)  \(check.text)")
            }
            lines += check.notes.map { "note     \(name)  \($0)" }
            for problem in check.problems {
                lines.append("\(problem.kind.severity == .down ? "down   " : "problem")  \(name)  \(problem.text)")
                lines.append("         \(Text.padded("", width))  → \(problem.fix)")
            }
        }
        return lines.map(TerminalText.line)
    }
}
