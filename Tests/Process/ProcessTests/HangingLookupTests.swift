import Glibc
import Testing

@testable import Stormo

extension ProcessTests {
    /// Nodes and commands that know each other by name, with a resolver that never asks a name server.
    @Suite(.enabled(if: PreloadedLibrary.obstacle == nil, Comment(rawValue: PreloadedLibrary.obstacle ?? "")))
    struct HangingLookupTests {
        /// Every name is 127.0.0.1, except `HANGING_HOST`, whose lookup never returns.
        private static let resolver = """
            #define _GNU_SOURCE
            #include <dlfcn.h>
            #include <netdb.h>
            #include <stdlib.h>
            #include <string.h>
            #include <unistd.h>

            typedef int lookup(const char *, const char *, const struct addrinfo *, struct addrinfo **);

            int getaddrinfo(const char *host, const char *port, const struct addrinfo *hints, struct addrinfo **found) {
                const char *hanging = getenv("HANGING_HOST");
                while (host && hanging && strcmp(host, hanging) == 0) pause();
                return ((lookup *)dlsym(RTLD_NEXT, "getaddrinfo"))("127.0.0.1", port, hints, found);
            }

            """

        @Test func `two nodes have a quorum while the name of the third is not answered`() async throws {
            let directory = try TestDirectory()
            let ports = try FreePorts.take(3)
            let names = ports.indices.map { "n\($0 + 1).test:\(ports[$0])" }
            var environment = try await PreloadedLibrary("resolver", Self.resolver, in: directory).environment
            environment["STORMO_SEEDS"] = names.joined(separator: ",")
            func start(_ index: Int) throws -> StormoProcess {
                let name = "n\(index + 1)"
                return try StormoProcess(
                    name,
                    [
                        "node", "--name", name, "--listen", "127.0.0.1:\(ports[index])", "--advertise", names[index],
                        "--bootstrap-expect", "3", "--data", "\(directory.path)/\(name)",
                    ], environment: environment, log: "\(directory.path)/\(name).log")
            }
            func run(_ arguments: String...) async throws -> (code: Int32, output: String) {
                try await runStormo(arguments, environment: environment, in: directory)
            }
            var nodes = try (0..<3).map(start)
            defer { for node in nodes { node.signal(SIGKILL) } }
            try await eventually("the cluster is healthy", nodes) { try await run("status").code == 0 }
            for node in nodes { try await node.killNow() }

            environment["HANGING_HOST"] = "n1.test"
            nodes = try (1..<3).map(start)
            try await eventually("n2 and n3 take a write", nodes) { try await run("kv", "put", "k", "after").code == 0 }
            try await eventually("status names DNS and the host", nodes) {
                try await run("status").output.contains("the DNS lookup of 'n1.test' got no answer")
            }
        }
    }
}
