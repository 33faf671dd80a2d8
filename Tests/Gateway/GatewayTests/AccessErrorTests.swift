import Testing

@testable import Gateway

@Suite struct AccessErrorTests {
    @Test(arguments: [Credential.none, .invalid, .identity(Identity(name: "shop", role: .client))])
    func `a refusal names the role that the token needs`(credential: Credential) throws {
        let problem = try #require(throws: Problem.self) {
            try AccessPolicy.identity(for: .admin, showing: credential, isOpen: true)
        }
        #expect(problem.detail.contains("needs one with the role admin"))
        #expect(problem.detail.contains("stormo token create NAME --role admin"))
    }
}
