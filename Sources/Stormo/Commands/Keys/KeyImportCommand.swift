import ArgumentParser
import CommandKit
import Settings
import StormoClient
import Wire
import WireTransport

extension KeyCommand {
    struct Import: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "import", abstract: "Set the keys that 'stormo kv scan -o jsonl' has written.",
            discussion: """
                Reads standard input, a document a line. Keys get new versions, and expire when they would have; those \
                that have expired meanwhile are left out. A line that fails is named on standard error and the others \
                are imported. Importing a file again does no harm, unless others have changed its keys since.

                A line may have "ttl", in seconds. Items of GET /kv keep their JSON types with --values json. Without \
                --values, an input is read as JSON if one of its first values is not a string. Lines with a version that \
                show neither format are refused, and other lines are text.

                Exits with 2 when a part was imported, and with 1 when nothing was.

                  stormo kv scan config/ -o jsonl > config.jsonl
                  stormo kv import < config.jsonl
                  jq -c '.items[]' page.json | stormo kv import --values json
                """)

        @Flag(help: "Leave keys alone that have a value.") var ifAbsent = false
        @Option(help: "What \"value\" holds: the stored bytes as text ('kv scan'), or a JSON value (GET /kv).")
        var values: ValueFormat?
        @OptionGroup var flags: ClientFlags
        @OptionGroup var format: OutputOptions

        func run() async throws {
            let (ifAbsent, values) = (ifAbsent, values)
            let session = try ClientSession(flags, name: "kv")
            let (report, failure) = try await session.run { client in
                var lines = InputLines(lineBytesMax: ImportedKey.lineBytesMax)
                var keys = KeyImport(format: values) { key in
                    let change = RegisterChange.put(
                        value: key.value, ttlMs: key.ttlMs, condition: ifAbsent ? .absent : .none)
                    return try await client.write(key.key, change, consistency: ifAbsent ? .serial : .quorum).applied
                }
                var display = LiveLine(isPatient: true)
                defer { display.clear() }
                var inputProblem: String?
                while keys.end == nil {
                    var texts: [[UInt8]]?
                    do { texts = try await lines.next() } catch { inputProblem = "\(error)" }
                    let problems = await keys.take(texts ?? [], nowMs: SystemClock.wallMs, isLast: texts == nil)
                    let messages = keys.drainNotes().map { "note: \($0)" } + problems.map { "stormo: \($0)" }
                    if !messages.isEmpty { display.clear() }
                    for message in messages { Console.error(message) }
                    if texts == nil { break }
                    display.show(keys.report.line)
                }
                return (keys.report, keys.failure(inputProblem))
            }
            format.print(report, lines: [report.line])
            if let failure { throw failure }
        }
    }
}
