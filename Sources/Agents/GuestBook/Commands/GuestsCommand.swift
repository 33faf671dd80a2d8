import ArgumentParser
import CommandKit
import GuestBookRules

/// `stormo guests`.
struct GuestsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(commandName: "guests", abstract: "List the guests.")

    @OptionGroup var flags: ClientFlags
    @OptionGroup var format: OutputOptions

    func run() async throws {
        let guests = try await ClientSession(flags, name: "guests").run { try await GuestStore.guests(in: $0) }
        format.print(guests, items: guests, lines: Self.lines(of: guests))
    }

    static func lines(of guests: [Guest]) -> [String] {
        var table = TextTable([.init("GUEST"), .init("VISITS", right: true)])
        for guest in guests { table.add([guest.name, "\(guest.visits)"]) }
        return guests.isEmpty ? ["there are no guests"] : table.lines
    }
}
