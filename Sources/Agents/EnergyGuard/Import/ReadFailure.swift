import FoundationEssentials

/// Why a file could not be read, in words. Foundation prints its own errors as a domain, a code and a dictionary.
struct ReadFailure: Error, CustomStringConvertible {
    let description: String

    init(_ error: any Error) {
        description =
            switch (error as? CocoaError)?.code {
            case .fileReadNoSuchFile?: "there is no such file"
            case .fileReadNoPermission?: "permission denied"
            default: "it is not a readable file"
            }
    }
}
