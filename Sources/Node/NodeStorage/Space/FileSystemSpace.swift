import Glibc

/// How much room there is where the data is.
struct FileSystemSpace {
    /// What this process may still use.
    let freeBytes: Int
    let sizeBytes: Int

    /// Nil when the system does not say.
    init?(_ path: String) {
        var found = statvfs()
        guard statvfs(path, &found) == 0, found.f_blocks > 0 else { return nil }
        freeBytes = Int(clamping: found.f_bavail &* found.f_frsize)
        sizeBytes = Int(clamping: found.f_blocks &* found.f_frsize)
    }
}
