import Certificates
import Foundation
import Testing
import WireTransport

/// Chains that the `openssl` command makes, as an organisation's own authority would.
@Suite struct CertificateChainTests {
    /// `make NAME ISSUER EXTENSIONS [OPTION…]` writes a certificate to NAME. `root` is there already.
    private static let prelude = #"""
        set -e
        make() {
          [ -e $1.key ] || openssl ecparam -genkey -name prime256v1 -out $1.key
          if [ $1 = $2 ]; then signer="-key $1.key"; else signer="-CA $2 -CAkey $2.key"; fi
          openssl req -new -key $1.key -subj /CN=${cn:-$1} |
            openssl x509 -req $signer -days 2 -extfile <(printf "$3") -out $1 "${@:4}"
        }
        ca='basicConstraints=critical,CA:TRUE' host='subjectAltName=DNS:node.example.org'
        make root root $ca
        """#

    /// Runs a script that writes the files `chain` and `trusted`, and returns why the chain is refused.
    private func refusal(after script: String) async throws -> String? {
        let folder = FileManager.default.temporaryDirectory.appending(path: "stormo-chain-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }
        let process = Process()
        process.executableURL = URL(filePath: "/bin/bash")
        process.arguments = ["-c", "exec 2> log; \(Self.prelude); cp root trusted; \(script)"]
        process.currentDirectoryURL = folder
        try process.run()
        process.waitUntilExit()
        func text(_ name: String) throws -> String {
            try String(contentsOf: folder.appending(path: name), encoding: .utf8)
        }
        let log = try text("log")
        try #require(process.terminationStatus == 0, "\(log)")
        do {
            return await PeerVerifier(authorities: try Certificate.read(text("trusted"), file: "trusted")).refusal(
                of: try Certificate.read(text("chain"), file: "chain"), host: "node.example.org",
                atMs: Int64(SystemClock.wallMs))
        } catch let problem as CertificateProblem { return problem.description }
    }

    @Test(arguments: [
        "make middle root $ca; make leaf middle $host; cat leaf middle > chain",
        "make middle root $ca; make chain middle $host; cp middle trusted",
        #"make chain chain "$ca\n$host"; cp chain trusted"#,
        #"cn=root make twin twin $ca; cat twin root > trusted; make chain root "$host\nauthorityKeyIdentifier=none""#,
        "make chain root 'subjectAltName=DNS:*.example.org'",
        "cn=node.example.org make chain root keyUsage=digitalSignature",
    ])
    func `a valid chain is accepted`(script: String) async throws {
        #expect(try await refusal(after: script) == nil)
    }

    @Test(arguments: [
        ("make middle root $ca; make chain middle $host", "not issued"),
        ("make middle root basicConstraints=CA:FALSE; make leaf middle $host; cat leaf middle > chain", "not issued"),
        ("make middle root keyUsage=keyCertSign; make leaf middle $host; cat leaf middle > chain", "not issued"),
        ("make other other keyUsage=keyCertSign; make chain other $host; cp other trusted", "not issued"),
        ("make other other $ca; make leaf other $host; cat leaf other > chain", "not issued"),
        ("cn=root make twin twin $ca; make leaf twin $host; cat leaf twin > chain", "not issued"),
        ("make chain chain $host; cp chain trusted", "not issued"),
        ("make a root $ca,pathlen:0; make b a $ca; make leaf b $host; cat leaf b a > chain", "not issued"),
        ("make middle root $ca -days -1; make leaf middle $host; cat leaf middle > chain", "not issued"),
        (#"make chain root "$host\n1.2.3.4=critical,ASN1:NULL""#, "not issued"),
        (
            #"make a root "$ca\nnameConstraints=permitted;DNS:example.com"; make leaf a $host; cat leaf a > chain"#,
            "not issued"
        ),
        (#"make chain root "$host\nextendedKeyUsage=clientAuth""#, "is that of a client"),
        ("cn=node.example.org make chain root subjectAltName=IP:127.0.0.1", "is for 127.0.0.1, and not for"),
        ("openssl genrsa -out chain.key 1024; make chain root $host", "RSA of 2048 bits or more"),
        ("openssl ecparam -genkey -name prime256v1 -param_enc explicit -out chain.key; make chain root $host", "named"),
        ("openssl genrsa -out a.key 2048; make a a $ca; cp a trusted; make chain a $host -md5", "cannot be read"),
    ])
    func `an invalid chain is refused`(script: String, cause: String) async throws {
        let refusal = try await refusal(after: script)
        #expect(refusal?.contains(cause) == true, "\(refusal ?? "accepted")")
    }
}
