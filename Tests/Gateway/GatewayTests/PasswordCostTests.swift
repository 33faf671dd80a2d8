import Gateway
import Testing

struct PasswordCostTests {
    @Test func newHashesTakeThreePasses() throws {
        let hash = try #require(PasswordHash(password: "correct horse"))
        #expect(hash.description.hasPrefix("$scrypt$ln=15,r=8,p=3$"))
    }

    /// Made with Python's hashlib.scrypt(b"pleaseletmein", salt=b"SodiumChloride", n=32768, r=8, p=P, dklen=32).
    @Test(arguments: [
        "$scrypt$ln=15,r=8,p=1$U29kaXVtQ2hsb3JpZGU$9yy8IEvc/D/1sRXYUIrsFWb/DvP2WDiGAaOTMHjvesg",
        "$scrypt$ln=15,r=8,p=3$U29kaXVtQ2hsb3JpZGU$IOIeJVsvC3A9fkhAzGQYCc48K8EY9QMdhZADIzoEhd0",
    ])
    func storedHashesKeepTheirCost(text: String) throws {
        let hash = try #require(PasswordHash(text))
        #expect(hash.matches("pleaseletmein"))
        #expect(!hash.matches("pleaseletmeout"))
        #expect(hash.description == text)
    }
}
