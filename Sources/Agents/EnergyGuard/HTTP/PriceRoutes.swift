import EnergyGuardRules
import Gateway
import HTTPTypes
import JSON
import Logging
import NIOPosix
import StormoClient
import Tables

/// The market prices of a dynamic tariff: `/admin/prices`.
struct PriceRoutes {
    let energy: EnergyStore

    /// The options of an import that also apply to prices.
    fileprivate static let fileOptions = [
        "time-zone", "time", "stamps", "day-first", "month-first", "decimal", "encoding",
    ]

    var routes: [Route] {
        [
            Route(.get, "/admin/prices", .client, .readPrices, touches: .all(.read, .floor)) { _ in
                try await coverage(notes: [])
            },
            Route(.put, "/admin/prices", .admin, .addPrices, touches: .closed, add),
        ]
    }

    private func add(_ call: Call) async throws -> Response {
        let options = try MeterFileOptions(zone: await energy.zone()) {
            Self.fileOptions.contains($0) ? call.query[$0] : nil
        }
        let hints = PriceFile.Hints(
            column: call.query["column"], area: call.query["area"],
            unit: try call.query.word("unit", PriceFile.Unit.self),
            currency: try await energy.document(TariffDocument.self).value.tariff?.currency)
        let file = try await NIOThreadPool.singleton.runIfActive {
            do {
                return try PriceFile(ByteSource(call.body), hints: hints, options: options)
            } catch {
                throw MeterFileRefusal(wrapping: error)
            }
        }
        try await energy.store(file)
        call.logger.notice("market prices changed", metadata: ["by": "\(call.identity.name)"])
        return try await coverage(notes: file.understood)
    }

    private func coverage(notes: [String]) async throws -> Response {
        let spans = try await energy.pricedSpans()
        let zone = try await energy.zone() ?? .utc
        return Response.object {
            $0.objects("spans", spans) {
                $0.members(of: $1.range, zone: zone)
                $0.member(
                    "mean_price",
                    ReadingBuilder.rounded($1.sum * Double(QuarterEnergy.lengthMs) / Double($1.range.count)))
            }
            $0.name("notes")
            $0.array { for note in notes { $0.string(note) } }
        }
    }
}

extension Operation {
    private static let priceCoverage = Schema.object([
        .required(
            "spans",
            .list(
                .object([
                    .required("from", .moment), .required("to", .moment), .required("mean_price", .number, "Per kWh."),
                ]))),
        .required("notes", .list(.text), "How the file was read, what is assumed, and which times have no price."),
    ]).named("PriceCoverage")

    fileprivate static let readPrices = Operation(
        "readPrices", .building, "Returns the times for which there are market prices.", answers: [.json(priceCoverage)]
    )

    fileprivate static let addPrices = Operation(
        "addPrices", .building, "Stores hourly or quarter-hourly market prices, and replaces those of the same times.",
        details: "The body is CSV, XLSX or JSON, with a time and a price in each row.",
        parameters: [
            .query("column", .text, "The column of the prices."),
            .query("area", .text, "The price area, in a file that has rows for several."),
            .query(
                "unit", .words(PriceFile.Unit.self),
                "Per kWh, per MWh, or in hundredths per kWh. Default: as the file says."),
        ] + PriceRoutes.fileOptions.map { Parameter.query($0, .text, "As `--\($0)` of `stormo energy import`.") },
        answers: [
            .json(priceCoverage),
            .problem(
                .unprocessableContent, "file_refused", "the file is ambiguous, or is not in the tariff's currency"),
            .problem(.conflict, "damaged_document", "the stored tariff cannot be read"),
        ]
    ).takingFile(bytesMax: PriceFile.bytesMax)
}
