import ApplicationKit
import ArgumentParser
import CommandKit
import Gateway
import Settings

/// `stormo package-pages`: what a package appends to the program, so that the pages come with it.
struct AttachedPagesCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "package-pages", abstract: "Print the files of the pages, to be appended to this program.",
        shouldDisplay: false)

    func run() throws {
        let wanted = [WebDirectory.besideExecutable(ofTarget: "Gateway")] + Applications.all.map { $0.webDirectory }
        let directories = wanted.compactMap(\.self)
        guard directories.count == wanted.count else {
            throw ConfigurationError.refused("the folders with the pages are not beside this program; build it first")
        }
        guard let bytes = AttachedPages.bytes(of: directories, configuration: GatewayConfiguration()) else {
            throw ConfigurationError.refused(
                "the libraries of the pages are missing: install Debian's packages libjs-leaflet and libjs-chart.js")
        }
        Console.bytes(bytes)
    }
}
