import Certificates
import Testing

/// Files that `stormo cert` of version 0.1.0 wrote for this test. The key protects nothing.
@Suite struct ReleasedCertificateTests {
    /// A moment at which all of them are valid.
    private let nowMs: Int64 = 1_798_300_000_000

    private func certificate(_ text: String) throws -> Certificate { try Certificate.read(text, file: "fixture")[0] }

    /// The encoded extensions: from the identifier of the basic constraints to that of the signature's algorithm.
    private func extensions(of certificate: Certificate) throws -> [UInt8] {
        let start = try #require(certificate.der.firstRange(of: [6, 3, 0x55, 0x1D, 0x13])).lowerBound
        let end = try #require(certificate.der[start...].firstRange(of: [6, 8, 0x2A, 0x86, 0x48, 0xCE, 0x3D, 4, 3, 2]))
        return Array(certificate.der[start..<end.lowerBound])
    }

    @Test func `a released certificate is read and accepted for its hosts`() async throws {
        let node = try certificate(Self.node)
        #expect(node.name == "n1" && node.issuerName == "Stormo cluster" && node.expiryText == "2027-12-26 11:11 UTC")
        #expect(node.hosts == ["n1.example.org", "127.0.0.1", "::1"])
        #expect(try node.pem == Self.node + "\n")
        let verifier = PeerVerifier(authorities: [try certificate(Self.authority)])
        for host in node.hosts + ["N1.Example.org.", "0:0:0:0:0:0:0:1"] {
            #expect(await verifier.refusal(of: [node], host: host, atMs: nowMs) == nil, "\(host)")
        }
        for host in ["n1", "example.org", ".example.org", "127.0.0.2", ""] {
            #expect(await verifier.refusal(of: [node], host: host, atMs: nowMs)?.hasPrefix("is for") == true, "\(host)")
        }
        let early = await verifier.refusal(of: [node], host: nil, atMs: nowMs - 86_400_000)
        #expect(early == "is valid only from 2026-12-26 10:11 UTC on")
    }

    @Test func `a released authority issues the same extensions and writes the same key file`() async throws {
        let (own, key) = (try certificate(Self.authority), try PEMFile(Self.authorityKey, path: "key").privateKey())
        #expect(own.matches(key))
        #expect(try key.pem == Self.authorityKey + "\n")
        let released = try certificate(Self.node)
        let issued = try CertificateAuthority(.init(certificate: own, key: key))
            .issue(to: .init(name: "n1", hosts: released.hosts), days: 1, nowMs: nowMs).certificate
        #expect(try extensions(of: issued) == extensions(of: released))
        #expect(await PeerVerifier(authorities: [own]).refusal(of: [issued], host: "::1", atMs: nowMs) == nil)
        // All but the key's identifier and the two bytes that begin the signature's algorithm.
        let made = try CertificateAuthority(name: own.name, days: 1, nowMs: nowMs).own.certificate
        #expect(try extensions(of: made).dropLast(22) == extensions(of: own).dropLast(22))
    }

    @Test func `a released certificate that misnames the key of an imported authority is accepted`() async throws {
        let leaf = try certificate(Self.nodeOfImported)
        let verifier = PeerVerifier(authorities: [try certificate(Self.imported)])
        #expect(await verifier.refusal(of: [leaf], host: "127.0.0.1", atMs: nowMs) == nil)
        let namesake = try CertificateAuthority(name: "imported", days: 1, nowMs: nowMs).own.certificate
        #expect(await PeerVerifier(authorities: [namesake]).refusal(of: [leaf], host: nil, atMs: nowMs) != nil)
    }

    private static let authority = """
        -----BEGIN CERTIFICATE-----
        MIIBejCCAR+gAwIBAgIUdVwMADyICYaCWDIF/qcJTQ/b/u4wCgYIKoZIzj0EAwIw
        GTEXMBUGA1UEAwwOU3Rvcm1vIGNsdXN0ZXIwHhcNMjYxMjI2MTAxMTU5WhcNMzYx
        MjIzMTExMTU5WjAZMRcwFQYDVQQDDA5TdG9ybW8gY2x1c3RlcjBZMBMGByqGSM49
        AgEGCCqGSM49AwEHA0IABKpgY6rR1HI3LsL4U5JmRH0+YnWPuMU58fuqASZjmULm
        Fpkm8iVnJm54hf/edxiu/Yh+R4j37H6EHhOcRqTTfjSjRTBDMBIGA1UdEwEB/wQI
        MAYBAf8CAQAwDgYDVR0PAQH/BAQDAgEGMB0GA1UdDgQWBBQb037kfosEFdMc1Hpk
        KuFGYdMz6TAKBggqhkjOPQQDAgNJADBGAiEApGR2lecmI3fccwWm65nEsgS1ErUx
        cp6AmMAnMavRzl0CIQDFbfKW/9hbm6GAv9wubfBe2GZpc2z6FBzEF/r1DLUxCQ==
        -----END CERTIFICATE-----
        """
    private static let authorityKey = """
        -----BEGIN PRIVATE KEY-----
        MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQghYUVkT2vEKZ+xKh9
        DE61S/sCE+wA71agohokRzC+3eahRANCAASqYGOq0dRyNy7C+FOSZkR9PmJ1j7jF
        OfH7qgEmY5lC5haZJvIlZyZueIX/3ncYrv2IfkeI9+x+hB4TnEak0340
        -----END PRIVATE KEY-----
        """
    private static let node = """
        -----BEGIN CERTIFICATE-----
        MIIBvjCCAWSgAwIBAgIVAII46x7RuSh1LhwgRulGV3Qf+FtoMAoGCCqGSM49BAMC
        MBkxFzAVBgNVBAMMDlN0b3JtbyBjbHVzdGVyMB4XDTI2MTIyNjEwMTE1OVoXDTI3
        MTIyNjExMTE1OVowDTELMAkGA1UEAwwCbjEwWTATBgcqhkjOPQIBBggqhkjOPQMB
        BwNCAATtIaeA12rUaJaZBRKmsm5dfecGPdGkjkITpHOn9VQTMjY5EwrK0JUyI8iR
        FF3mUy9bd0wX2z5m9VGPIDE4gEOEo4GUMIGRMAwGA1UdEwEB/wQCMAAwDgYDVR0P
        AQH/BAQDAgeAMB8GA1UdIwQYMBaAFBvTfuR+iwQV0xzUemQq4UZh0zPpMB0GA1Ud
        JQQWMBQGCCsGAQUFBwMBBggrBgEFBQcDAjAxBgNVHREEKjAogg5uMS5leGFtcGxl
        Lm9yZ4cEfwAAAYcQAAAAAAAAAAAAAAAAAAAAATAKBggqhkjOPQQDAgNIADBFAiEA
        8bJN/efKP/mb8sltxt2vthOyE5H7mHcgVPBQxCENupACIEVVqkxoqYRobVPOhlPN
        J+9daeRujpTRKlfg88I/Os/x
        -----END CERTIFICATE-----
        """
    /// Made by `openssl req` with the subject key identifier 01:02:03:04:05.
    private static let imported = """
        -----BEGIN CERTIFICATE-----
        MIIBSTCB8aADAgECAhRzIvbsyerEE/4xmvniVMlhGWpfezAKBggqhkjOPQQDAjAT
        MREwDwYDVQQDDAhpbXBvcnRlZDAeFw0yNjEyMjYxMTExNTlaFw0zNjEyMjMxMTEx
        NTlaMBMxETAPBgNVBAMMCGltcG9ydGVkMFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcD
        QgAEGoQuZv8Z9xuRq23udthBCwgz9CZkM+GzLzVU749Mm3truvRtT7UJLEUUk0hN
        TLCnaBuqkzNp/S+tCQUYxQmVHaMjMCEwDwYDVR0TAQH/BAUwAwEB/zAOBgNVHQ4E
        BwQFAQIDBAUwCgYIKoZIzj0EAwIDRwAwRAIgFtZIB+lh4Exk1UP6OWtPCzAI9Pgi
        FtgHcmgxWivkATICIFN2Fk/JY2CDZdq6xMJeCeNB9JQyIXaFx4bewQfABBLh
        -----END CERTIFICATE-----
        """
    private static let nodeOfImported = """
        -----BEGIN CERTIFICATE-----
        MIIBkzCCATqgAwIBAgIVAPPZAR82V81E8SKjcOEpi6HUF/cNMAoGCCqGSM49BAMC
        MBMxETAPBgNVBAMMCGltcG9ydGVkMB4XDTI2MTIyNjEwMTE1OVoXDTI3MTIyNjEx
        MTE1OVowDTELMAkGA1UEAwwCbjIwWTATBgcqhkjOPQIBBggqhkjOPQMBBwNCAARA
        LK5R0QE7/E+Ft7bQORHW9fmTikFTHNoP1AR7JMS2CEfmWXsO8WWjv2T61ALnZkLp
        u2BHKEUyk5iRLbXJnFklo3EwbzAMBgNVHRMBAf8EAjAAMA4GA1UdDwEB/wQEAwIH
        gDAfBgNVHSMEGDAWgBRRWPYJzyzmke8ShzpRHodzf003yTAdBgNVHSUEFjAUBggr
        BgEFBQcDAQYIKwYBBQUHAwIwDwYDVR0RBAgwBocEfwAAATAKBggqhkjOPQQDAgNH
        ADBEAiAi87kEmF1nAc29/iAhJWlLTTtyscKnSDU5i3RmqFVvmwIgQCiQvIuxYE8P
        4209cMKB6hg1cWTJ/cSgIHYHsMH0Sgc=
        -----END CERTIFICATE-----
        """
}
