import Glibc
import StormoClient

// Runs one example of docs/guide/swift.md, against the context in use.
let arguments = Array(CommandLine.arguments.dropFirst())
do {
    switch arguments.first {
    case "context": try await greetByContext()
    case "folder" where arguments.count > 2: try await greetByFolder(arguments[1], seeds: Array(arguments[2...]))
    case "keys": try await StormoClient.connect(to: .context(), useKeys)
    case "watch": try await StormoClient.connect(to: .context(), waitForLaunch)
    case "lock": try await StormoClient.connect(to: .context(), writeReport)
    case "publish": try await StormoClient.connect(to: .context(), publishOrders)
    case "group": try await StormoClient.connect(to: .context(), billOrders)
    case "queue": try await StormoClient.connect(to: .context(), shipOrders)
    case "txn": try await StormoClient.connect(to: .context(), moveCredit)
    default:
        print("usage: Examples context | folder FOLDER SEED... | keys | watch | lock | publish | group | queue | txn")
        exit(64)
    }
} catch {
    print(error)
    exit(1)
}
