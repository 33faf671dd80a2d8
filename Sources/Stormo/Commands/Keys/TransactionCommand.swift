import ArgumentParser
import CommandKit
import Gateway
import StormoClient
import Wire
import WireTransport

/// `stormo txn`.
struct TransactionCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "txn", abstract: "Change keys, publish records and acknowledge messages, all or nothing.",
        discussion: """
            The file has the JSON of POST /txn, with the lists checks, reads, writes, records, acks and cancels. With -o json the \
            result is that route's too. Exits with 1 when nothing was done, and with 3 when that is unknown.

              stormo txn order.json --idempotency-key order-17
              echo '{"writes":[{"key":"a","increment":-5,"min":0},{"key":"b","increment":5}]}' | stormo txn -
            """)

    @Argument(help: "The transaction's file, or - for standard input.") var file: String
    @Option(help: "For 24 hours the same transaction with this key prints its first outcome. Default: a random key.")
    var idempotencyKey: String?
    @OptionGroup var flags: ClientFlags
    @OptionGroup var format: OutputOptions

    private struct UnknownOutcome: ExitingError, CustomStringConvertible {
        let description: String
        var exitCode: Int32 { CommandExit.unknown }
    }

    func run() async throws {
        let transaction = try read()
        let key = idempotencyKey ?? StormoClient.randomIdempotencyKey()
        let result: TransactionResult
        do {
            result = try await ClientSession(flags, name: "txn").run {
                try await $0.transact(transaction, idempotencyKey: key)
            }
        } catch let error as ClientError where error.isOutcomeUnknown {
            throw UnknownOutcome(description: "\(error); repeat the command with --idempotency-key \(key)")
        }
        print(result, of: transaction)
        if result.isReplayed, idempotencyKey != nil {
            let advice = result.isCommitted ? "" : "; pass a new key to try again"
            Console.error(
                "note: this is the stored outcome of an earlier request with the same idempotency key\(advice)")
        }
        if result.isPending { Console.warning("a partition is unavailable, and gets its records later") }
        guard result.isCommitted else {
            throw KeyCommand.Refused(description: TransactionDocument.refusal(result, of: transaction).detail)
        }
    }

    private func print(_ result: TransactionResult, of transaction: Transaction) {
        guard format.output == .table else {
            // Stored values appear as they are, and JSON has line breaks only between its tokens.
            let text = TransactionDocument.text(of: result, for: transaction)
            Console.bytes(text.filter { $0 != 0x0A && $0 != 0x0D } + [0x0A])
            return
        }
        var table = TextTable(["ENTRY", "KEY", "VERSION", "VALUE"].map { .init($0) })
        for (key, found) in zip(transaction.reads, result.reads) {
            table.add(["read", key.description, found?.version.description ?? "absent", found?.text ?? ""])
        }
        for (write, done) in zip(transaction.writes, result.writes) {
            let version = if case .delete = write { "deleted" } else { done.version.description }
            table.add(["write", write.key.description, version, done.number?.description ?? ""])
        }
        if !result.reads.isEmpty || !result.writes.isEmpty { for line in table.lines { Console.line(line) } }
        if result.isCommitted, transaction.hasEffects { Console.line("committed") }
    }

    private func read() throws -> Transaction {
        let bytesMax = TransactionDocument.bytesMax
        let text = try file == "-" ? StandardInput().rest(bytesMax: bytesMax) : Files.read(file, bytesMax: bytesMax)
        do throws(Problem) {
            return try TransactionDocument.transaction(parsing: text, nowMs: SystemClock.wallMs)
        } catch { throw file == "-" ? StandardInput.error(error.detail) : FileError(path: file, reason: error.detail) }
    }
}
