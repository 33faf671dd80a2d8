import CommandKit
import Glibc

/// The descendants of this process that share its session, at one moment. A process with a session of its own is a daemon.
struct Descendants {
    /// A process as `/proc/PID/stat` describes it.
    struct Entry {
        let parent: pid_t
        let group: pid_t
        let session: pid_t
        let isZombie: Bool
    }

    private(set) var ids: [pid_t] = []
    /// Arguments for `kill`, each with its process group. A whole group is preferred, because no `fork` can escape that signal.
    private var targets: [(argument: pid_t, group: pid_t)] = []

    /// Nil if `/proc` is unreadable, or shows the ids of another namespace.
    /// - Parameter spared: children that are left out, with their descendants.
    static func find(sparing spared: Set<pid_t> = []) -> Descendants? {
        guard ProcessStat.read("self")?.id == getpid(), let names = try? Files.names(in: "/proc") else { return nil }
        let session = getsid(0)
        let candidates = names.compactMap { pid_t($0) }.filter { getsid($0) == session }
        return Descendants(of: getpid(), among: candidates, sparing: spared) { id in
            guard let fields = ProcessStat.read("\(id)")?.fields, fields.count > 3, let parent = pid_t(fields[1]),
                let group = pid_t(fields[2]), let session = pid_t(fields[3])
            else { return nil }
            return Entry(parent: parent, group: group, session: session, isZombie: fields[0] == "Z")
        }
    }

    /// - Parameters:
    ///   - candidates: all processes in the session of `root`.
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
            members[process.group, default: []].append(id)
        }
        for (group, ids) in members.sorted(by: { $0.key < $1.key }) {
            // The groups 0 and 1 would mean the sender's own group and every process.
            targets += (group > 1 && !sharedGroups.contains(group) ? [-group] : ids).map { ($0, group) }
        }
    }

    /// The arguments for `kill` that reach each process outside `group` once, and no other process.
    func killArguments(outside group: pid_t? = nil) -> [pid_t] { targets.filter { $0.group != group }.map(\.argument) }

    /// Whether one of them is still in the session. It costs far less than another search.
    var isAnyLeft: Bool {
        let session = getsid(0)
        return ids.contains { getsid($0) == session }
    }
}
