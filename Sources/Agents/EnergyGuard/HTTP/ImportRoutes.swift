import ApplicationKit
import EnergyGuardRules
import Gateway
import HTTPTypes
import JSON
import NIOPosix
import StormoClient
import Synchronization
import Tables

/// The routes that preview, import, list, replace and undo files. They need the rights of posting the file's readings.
final class ImportRoutes: Sendable {
    /// About a year of minute data. The command takes larger files.
    static let fileBytesMax = 64 << 20
    /// Files that one gateway reads or imports at once.
    private static let filesMax = 4

    private let gateway: GatewayContext
    private let energy: EnergyStore
    private let filesInProgress = Mutex(0)

    init(gateway: GatewayContext, energy: EnergyStore) { (self.gateway, self.energy) = (gateway, energy) }

    var routes: [Route] {
        let (rules, pages) = (energy.settings.rules, gateway.configuration.limits)
        let writes = Resources.eachChecked(.write, .floor)
        return [
            Route(.post, "/imports/preview", .client, .previewImport(rules), touches: writes, preview),
            Route(.post, "/imports", .client, .importFile(rules), touches: writes, create),
            Route(.get, "/imports", .client, .listImports(rules, pages), touches: .filtered(.floor), list),
            Route(.get, "/imports/{id}", .client, .readImport(rules), touches: .filtered(.floor), read),
            Route(.put, "/imports/{id}", .client, .replaceImport(rules), touches: writes, replace),
            Route(.delete, "/imports/{id}", .client, .undoImport, touches: writes, undo),
        ]
    }

    @Sendable private func preview(_ call: Call) async throws -> Response {
        try await withFile(of: call) { .json(try JSONDocument.encode($0.summary)) }
    }

    @Sendable private func create(_ call: Call) async throws -> Response { try await store(call, replacing: nil) }

    @Sendable private func replace(_ call: Call) async throws -> Response {
        try await store(call, replacing: listing(call, .write))
    }

    @Sendable private func undo(_ call: Call) async throws -> Response {
        try await energy.importer.undo(id: listing(call, .write).id)
        return Response(status: .noContent)
    }

    @Sendable private func read(_ call: Call) async throws -> Response {
        .json(try await JSONDocument.encode(listing(call, .read)))
    }

    @Sendable private func list(_ call: Call) async throws -> Response {
        let pages = gateway.configuration.limits
        let limit = try call.query.integer("limit", in: 1...pages.pageMax) ?? pages.pageDefault
        let after = try PageCursor.place(.imports, in: call.query).map { String(decoding: $0, as: UTF8.self) }
        let floor = try call.query.integer("floor", in: energy.settings.rules.reading.floors)
        let readable = call.identity.readableFloors
        let energy = try await energy.zoned()
        let found = try await energy.listImports(after: after, limit: limit + 1) { floors in
            floor.map(floors.contains) != false && readable?.isSuperset(of: floors) != false
        }
        let items = try found.prefix(limit).map { try JSONDocument.encode($0) }
        let cursor = found.count > limit ? PageCursor.text(.imports, Array(found[limit - 1].id.utf8)) : nil
        return Response.object {
            $0.member("time_zone", energy.settings.rules.baseline.zone.name)
            $0.name("items")
            $0.array { for item in items { $0.raw(item) } }
            $0.member("next_cursor", cursor)
        }
    }

    /// Returns the import that the path names, if the client has this access to all its floors.
    private func listing(_ call: Call, _ access: Access) async throws -> ImportListing {
        let id = call.parameter("id")
        guard let listing = try await energy.imports.document(id: id).flatMap(energy.zoned().listing) else {
            throw ImportError.unknown(id: id)
        }
        for part in listing.floors { try call.identity.require(access, .floor, String(part.floor)) }
        return listing
    }

    private func store(_ call: Call, replacing replaced: ImportListing?) async throws -> Response {
        // A correction is for the same floor unless the request says otherwise.
        let isOfOneFloor = replaced?.floors.count == 1 && call.query["floor-column"] == nil
        return try await withFile(of: call, floor: isOfOneFloor ? replaced?.floors.first?.floor : nil) { file in
            let energy = try await energy.zoned()
            try await energy.makeTopics()
            let name = call.query["name"] ?? replaced?.name ?? "upload"
            let overrides = try call.query.flag("override") ?? replaced?.override ?? false
            let result = try await energy.importer.run(
                ImportFile(file, name: name, overrides: overrides), replacing: replaced?.id)
            var listing = energy.listing(of: result.document)
            listing?.repeated = result.isRepeated
            listing?.warnings = await energy.warnings(about: result) + file.summary.warnings
            return .json(
                try JSONDocument.encode(listing), status: replaced == nil && !result.isRepeated ? .created : .ok)
        }
    }

    /// Reads the request's file on a thread of its own, checks the client's rights for its floors, and passes it to `body`.
    private func withFile(
        of call: Call, floor: Int? = nil, _ body: (MeterFile) async throws -> Response
    ) async throws
        -> Response
    {
        let zone = try await energy.zone()
        var options = try MeterFileOptions(zone: zone) { call.query[$0] }
        options.floor = options.floor ?? floor
        defer { filesInProgress.withLock { $0 -= 1 } }
        let inProgress = filesInProgress.withLock { count in
            count += 1
            return count
        }
        guard inProgress <= Self.filesMax else {
            throw Problem.overloaded("this gateway is working on \(Self.filesMax) files already")
        }
        let file = try await NIOThreadPool.singleton.runIfActive { [options] in
            try MeterFile(ByteSource(call.body), options: options, nowMs: EnergyTime.nowMs())
        }
        for part in file.summary.floors { try call.identity.require(.write, .floor, String(part.floor)) }
        return try await body(file)
    }
}

extension PageCursor.List {
    fileprivate static let imports = PageCursor.List("imports")
}
