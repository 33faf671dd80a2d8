import ApplicationKit
import CommandKit
import FoundationEssentials
import Glibc
import Settings
import WireTransport

/// Hands e-mails to the host's `sendmail`. The program is started directly, without a shell.
struct Sendmail: Sendable {
    /// Bytes of the program's output that are kept for an error.
    private static let outputMax = 300
    private static let pollMs = 20

    /// Nil looks for `sendmail` in `PATH` and in /usr/sbin, for each message, so that it can be installed later.
    var path: String?
    /// A `sendmail` that only relays needs this time for the whole SMTP session.
    var timeoutMs: UInt64 = 20_000

    /// Throws ``DeliveryFailure`` or `CancellationError`.
    func send(_ mail: MailMessage) async throws {
        let input = try openPipe()
        let output = try openPipe()
        defer { close(output.readEnd) }
        // A pipe holds at least 4,096 bytes and a message has fewer than 2,000, so it is written before the program starts.
        let written = write(input.writeEnd, mail.text, mail.text.utf8.count)
        close(input.writeEnd)
        let pid: pid_t
        do {
            defer { for end in [input.readEnd, output.writeEnd] { close(end) } }
            guard written == mail.text.utf8.count else { throw DeliveryFailure("the message does not fit into a pipe") }
            // With -i, a line of one dot does not end the message.
            let arguments = ["-i"] + (mail.sender.map { ["-f", $0.text] } ?? []) + ["--", mail.recipient.text]
            pid = try spawn(arguments, input: input.readEnd, output: output.writeEnd)
        }
        let (exit, text) = try await wait(for: pid, output: output.readEnd)
        guard exit != .code(0) else { return }
        // Even EX_DATAERR may pass: msmtp returns it when the relay refuses the sender or asks for a password.
        throw DeliveryFailure("sendmail ended with \(exit)" + (text.isEmpty ? "" : ": \(text)"))
    }

    private func spawn(_ arguments: [String], input: Int32, output: Int32) throws(DeliveryFailure) -> pid_t {
        // The mail system has no need for the agent's secrets.
        let environment = ProcessInfo.processInfo.environment.filter {
            !$0.key.hasPrefix("STORMO_") && !$0.key.hasSuffix("_TOKEN")
        }
        let candidates = ((environment["PATH"] ?? "").split(separator: ":") + ["/usr/sbin"]).map { "\($0)/sendmail" }
        guard let program = path ?? candidates.first(where: { $0.hasPrefix("/") && access($0, X_OK) == 0 }) else {
            throw DeliveryFailure(
                "this host has no sendmail: install one, such as the package msmtp-mta, or set energy.sendmail")
        }
        do {
            return try ChildProcess.start(
                program, arguments: [program] + arguments, environment: environment.map { "\($0.key)=\($0.value)" },
                input: input, output: .descriptor(output))
        } catch { throw DeliveryFailure("\(program) cannot be started: \(error.reason)") }
    }

    /// Waits for the program and drains its output. After the timeout or a cancellation, its process group is killed.
    private func wait(for pid: pid_t, output: Int32) async throws -> (ChildExit, String) {
        _ = fcntl(output, F_SETFL, O_NONBLOCK)
        let deadlineMs = SystemClock.monotonicMs + timeoutMs
        var (text, buffer) = ([UInt8](), [UInt8](repeating: 0, count: 65_536))
        var status: Int32 = 0
        while true {
            let ended = waitpid(pid, &status, WNOHANG)
            guard ended >= 0 else {
                throw DeliveryFailure("sendmail's exit code is unknown: \(Files.text(ofError: errno))")
            }
            let count = read(output, &buffer, buffer.count)
            text += buffer.prefix(min(max(0, count), Self.outputMax - text.count))
            if ended == pid {
                return (
                    ChildExit(waitStatus: status),
                    Text.trimmed(AlertMessage.oneLine(String(decoding: text, as: UTF8.self)))
                )
            }
            guard SystemClock.monotonicMs < deadlineMs, (try? await Task.sleep(for: .milliseconds(Self.pollMs))) != nil
            else { break }
        }
        kill(-pid, SIGKILL)
        // A set-user-ID program may be out of the signal's reach, so its end is awaited on another thread.
        DetachedThread.start { waitpid(pid, nil, 0) }
        try Task.checkCancellation()
        throw DeliveryFailure("sendmail did not end within \(timeoutMs) ms")
    }

    private func openPipe() throws(DeliveryFailure) -> ChildPipe {
        do { return try ChildPipe() } catch { throw DeliveryFailure("no pipe to sendmail: \(error.reason)") }
    }
}
