import Certificates
import Testing
import WireTransport

@testable import CommandKit
@testable import Stormo

extension ProcessTests {
    /// Keys and certificates as OpenSSL writes them, and as editors and people pass them on.
    @Suite struct KeyFileTests {
        private static let ecKey = "openssl ecparam -genkey -name prime256v1 -out key"

        /// Makes the file `key` by `generate` and a certificate `crt` for it, then runs `change`.
        private func makeFiles(_ generate: String, then change: String = ":") async throws -> TestDirectory {
            let directory = try TestDirectory()
            let script = """
                set -e; cd \(directory.path); \(Self.ecKey).ca
                openssl req -x509 -key key.ca -subj /CN=authority -days 90 -out ca.crt
                \(generate)
                openssl req -x509 -key key -CA ca.crt -CAkey key.ca -subj /CN=node -days 90 -out crt \
                  -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=critical,CA:FALSE
                \(change)
                """
            try await runCommand(["/bin/bash", "-c", script], in: directory)
            return directory
        }

        private func identity(in directory: TestDirectory) throws(CertificateProblem) -> TLSIdentity {
            func file(_ name: String) throws(CertificateProblem) -> TLSIdentity.File {
                .init(path: name, text: try CertificateFile.text("\(directory.path)/\(name)"))
            }
            return try TLSIdentity(certificate: file("crt"), key: file("key"), authorities: file("ca.crt"))
        }

        @Test(arguments: [
            ecKey, "openssl ecparam -genkey -name secp384r1 -noout -out key",
            "openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-521 -out key",
            "openssl genpkey -algorithm ED25519 -out key", "openssl genrsa -traditional -out key 2048",
        ])
        func `a node and its client connect with every usual kind of key`(generate: String) async throws {
            let directory = try await makeFiles(generate, then: "cp key stormo.key; cp crt stormo.crt")
            var places = try NodePlace.loopback(1)
            places[0].arguments = ["--tls", directory.path]
            let credentials = Credentials(.init(secrets: [], tls: try identity(in: directory)))
            try await TestCluster.with(places, credentials: credentials, in: directory) { cluster, client in
                try await cluster.waitUntilReady(client)
            }
        }

        @Test(arguments: [
            "cat crt key ca.crt > both; cp both crt; cp both key",
            #"sed -i 's/$/\r/; 1s/^/\xef\xbb\xbf/' crt key"#,
            #"sed -i 's/^/  /; s/$/ /' crt key; truncate -s -1 crt key"#,
            "openssl x509 -text -in crt -out text; mv text crt",
            "openssl pkcs12 -export -inkey key -in crt -passout pass: | openssl pkcs12 -nodes -passin pass: > both; mv both key",
            "{ echo -----BEGIN CERTIFICATE-----; grep -v ^- crt | base64 -d | base64; tail -n 1 crt; } > wide; mv wide crt",
        ])
        func `usual layouts of PEM files are read`(change: String) async throws {
            let read = try identity(in: try await makeFiles(Self.ecKey, then: change))
            #expect(read.certificate.name == "node")
        }

        @Test(arguments: [
            ("openssl pkey -in key -aes256 -passout pass:word -out new; mv new key", "key is encrypted"),
            ("openssl ec -in key -aes256 -passout pass:word -out new; mv new key", "key is encrypted"),
            ("openssl pkey -in key -outform der -out new; mv new key", "openssl pkey -inform der"),
            (
                "openssl pkey -in key -pubout -out new; mv new key",
                "no private key: it begins with a block of the kind PUBLIC KEY"
            ),
            ("openssl ecparam -genkey -name secp256k1 -out key", "named curve P-256, P-384 or P-521"),
            ("cat key.ca >> key", "2 private keys"),
            ("sed -i '$d' key", "EC PRIVATE KEY block has no END line"),
            ("sed -i '2s/./*/' crt", "not valid base64"),
            ("openssl x509 -in crt -outform der -out new; mv new crt", "openssl x509 -inform der"),
            ("openssl req -new -key key -subj /CN=node -out crt", "CERTIFICATE REQUEST"),
            ("openssl x509 -in ca.crt -trustout >> ca.crt", "TRUSTED CERTIFICATE"),
            ("cat ca.crt crt > new; mv new crt", "must come first"),
        ])
        func `an unusable file is refused with the cause`(change: String, cause: String) async throws {
            let directory = try await makeFiles(Self.ecKey, then: change)
            let problem = #expect(throws: CertificateProblem.self) { try identity(in: directory) }
            #expect(problem?.description.contains(cause) == true, "\(problem?.description ?? "")")
        }
    }
}
