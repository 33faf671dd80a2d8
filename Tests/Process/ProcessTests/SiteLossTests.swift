import Testing

extension ProcessTests {
    /// Runs the drill of docs/operations/site-loss.md, with the commands of that page.
    @Suite(.enabled(if: InstalledHosts.obstacle == nil, "\(InstalledHosts.obstacle ?? "")")) struct SiteLossTests {
        @Test func `a site that is lost during a copy comes back from rsync and from restic`() async throws {
            let directory = try TestDirectory()
            let script = "\(InstalledHosts.sources)/Tests/Process/Deployment/site-loss.sh"
            let environment = InstalledHosts.buildEnvironment.map { "\($0)=\($1)" }
            let command = ["/usr/bin/env"] + environment + [script, StormoProcess.binary, directory.newPath("drill")]
            let output = try await runCommand(command, in: directory, within: 590)
            #expect(output.contains("the drill has passed"), "\(output)")
        }
    }
}
