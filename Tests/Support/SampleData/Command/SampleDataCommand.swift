import ArgumentParser
import Foundation
import SampleData

/// `stormo-sample-data`: makes the files of `deploy/sample-data` again.
@main
struct SampleDataCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "stormo-sample-data", abstract: "Make the sample data that ships with the project.")

    @Argument(help: "Where the files are written.") var directory = "deploy/sample-data"

    func run() throws {
        for file in SampleData.files {
            let path = URL(filePath: directory).appending(path: file.name)
            try Data(file.text().utf8).write(to: path)
            print(path.relativePath)
        }
    }
}
