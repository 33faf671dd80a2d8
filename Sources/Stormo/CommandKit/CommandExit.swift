import Settings
import StormoClient

/// The exit codes of commands.
package enum CommandExit {
    /// The command failed.
    package static let failure: Int32 = 1
    /// A part was done; what was not is named on standard error.
    package static let partial: Int32 = 2
    /// It is unknown whether it was done.
    package static let unknown: Int32 = 3
    /// The arguments are wrong (EX_USAGE of sysexits.h).
    package static let usage: Int32 = 64
    /// The configuration is wrong (EX_CONFIG of sysexits.h).
    package static let configuration: Int32 = 78

    /// What to do after an unknown outcome (docs/guide/unknown-outcomes.md).
    package static let unknownAdvice =
        "a read cannot prove that it has failed, so repeat it only if doing it twice is harmless"

    /// An error as one line.
    package static func line(of error: any Error) -> String {
        var text = "\(error)"
        if (error as? ClientError)?.isOutcomeUnknown == true {
            text += "\nit may have been done, now or later, or never: \(unknownAdvice)"
        }
        return text.split(whereSeparator: \.isNewline).map { Text.trimmed($0) }.filter { !$0.isEmpty }.joined(
            separator: "; ")
    }
}

/// An error that knows with which code it ends a command.
package protocol ExitingError: Error {
    /// One of ``CommandExit``.
    var exitCode: Int32 { get }
}
