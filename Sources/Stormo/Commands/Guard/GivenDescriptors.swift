import Glibc

/// The descriptors that this process was started with. A command inherits only those: SwiftNIO leaves its sockets open across `exec`,
/// so it would otherwise also get the connections to the nodes.
enum GivenDescriptors {
    /// Without the standard ones. It must be read first before this process opens any other.
    static let all = listOpen()

    /// Closes all others, except for the standard ones.
    static func keep(only kept: [Int32]) {
        for descriptor in listOpen() where !kept.contains(descriptor) { close(descriptor) }
    }

    private static func listOpen() -> [Int32] {
        guard let directory = opendir("/proc/self/fd") else { return [] }
        defer { closedir(directory) }
        var found: [Int32] = []
        while let entry = readdir(directory) {
            // An entry ends with its name, so the whole field must not be read.
            let name = UnsafeRawPointer(entry) + (MemoryLayout<dirent>.offset(of: \.d_name) ?? 0)
            let number = atoi(name.assumingMemoryBound(to: CChar.self))
            if number > STDERR_FILENO, number != dirfd(directory) { found.append(number) }
        }
        return found
    }
}
