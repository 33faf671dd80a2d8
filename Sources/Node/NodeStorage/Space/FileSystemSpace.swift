/// How much room there is where the data is.
struct FileSystemSpace {
    /// What this process may still use.
    let freeBytes: Int
    let sizeBytes: Int
}

extension FileSystemSpace {
    /// Nil when the system does not say.
    init?(_ path: String) {
        guard let space = Mounts.system(of: path).space(at: path) else { return nil }
        self = space
    }
}
