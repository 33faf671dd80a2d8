import CommandKit
import Glibc

/// The descendants of this process at one moment, without daemons. A daemon has made a session of its own, and was orphaned before a
/// signal was due. A session whose leader still has its parent, as under `su -c`, is searched from then on.
struct Descendants {
    /// A process as `/proc/PID/stat` describes it.
    struct Entry {
        let parent: pid_t
        let group: pid_t
        let session: pid_t
        let isZombie: Bool
    }

    private(set) var ids: [pid_t] = []
    /// Those of `ids`.
    private var sessions: Set<pid_t> = []
    /// Arguments for `kill`, each with its process group. A whole group is preferred, because no `fork` can escape that signal.
    private var targets: [(argument: pid_t, group: pid_t)] = []

    /// Nil if `/proc` is unreadable, or shows the ids of another namespace.
    /// - Parameters:
    ///   - spared: children that are left out, with their descendants.
    ///   - earlier: the last search, whose sessions may have lost their leaders since.
    static func find(sparing spared: Set<pid_t> = [], after earlier: Descendants? = nil) -> Descendants? {
        guard ProcessStat.read("self")?.id == getpid(), let names = try? Files.names(in: "/proc") else { return nil }
        let processes = names.compactMap { pid_t($0) }.map { (id: $0, session: getsid($0)) }
        var sessions = (earlier?.sessions ?? []).union([getsid(0)])
        let leaders = processes.filter { $0.id == $0.session }.compactMap {
            leader -> (id: pid_t, parentSession: pid_t)? in
            guard let parent = read(leader.id)?.parent, parent > 0, parent != getpid() else { return nil }
            return (leader.id, getsid(parent))
        }
        while let next = leaders.first(where: { !sessions.contains($0.id) && sessions.contains($0.parentSession) }) {
            sessions.insert(next.id)
        }
        let candidates = processes.filter { sessions.contains($0.session) }.map(\.id)
        return Descendants(of: getpid(), among: candidates, sparing: spared, read: read)
    }

    private static func read(_ id: pid_t) -> Entry? {
        guard let fields = ProcessStat.read("\(id)")?.fields, fields.count > 3, let parent = pid_t(fields[1]),
            let group = pid_t(fields[2]), let session = pid_t(fields[3])
        else { return nil }
        return Entry(parent: parent, group: group, session: session, isZombie: fields[0] == "Z")
    }

    /// - Parameters:
    ///   - candidates: all processes in the sessions that count.
    ///   - read: returns nil for a process that is gone.
    init(of root: pid_t, among candidates: [pid_t], sparing spared: Set<pid_t>, read: (pid_t) -> Entry?) {
        var entries: [pid_t: Entry?] = [:]
        func entry(_ id: pid_t) -> Entry? {
            if let known = entries[id] { return known }
            let found = read(id)
            entries[id] = .some(found)
            return found
        }
        func descends(_ id: pid_t) -> Bool {
            var (id, seen) = (id, Set<pid_t>())
            // Entries are read at different moments, so a reused id could close a circle.
            while !spared.contains(id), seen.insert(id).inserted, let parent = entry(id)?.parent {
                if parent == root { return true }
                // If the parent has ended since, the process has another one by now.
                id = parent > 0 && entry(parent) == nil ? read(id)?.parent ?? 0 : parent
                if id == root { return true }
            }
            return false
        }
        var members: [pid_t: [pid_t]] = [:]
        var sharedGroups: Set<pid_t> = []
        for id in candidates {
            guard let process = entry(id) else { continue }
            guard descends(id) else {
                sharedGroups.insert(process.group)
                continue
            }
            // A zombie counts until it is collected, because it may have left a child that this search has missed. A daemon may never
            // collect it.
            if process.isZombie, entry(process.parent)?.session != process.session { continue }
            ids.append(id)
            sessions.insert(process.session)
            members[process.group, default: []].append(id)
        }
        for (group, ids) in members.sorted(by: { $0.key < $1.key }) {
            // The groups 0 and 1 would mean the sender's own group and every process.
            targets += (group > 1 && !sharedGroups.contains(group) ? [-group] : ids).map { ($0, group) }
        }
    }

    /// The arguments for `kill` that reach each process outside `group` once, and no other process.
    func killArguments(outside group: pid_t? = nil) -> [pid_t] { targets.filter { $0.group != group }.map(\.argument) }

    /// Whether one of them is still in those sessions. It costs far less than another search.
    var isAnyLeft: Bool { ids.contains { sessions.contains(getsid($0)) } }
}
