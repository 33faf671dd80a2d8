import EnergyGuardRules
import Gateway
import HTTPTypes
import JSON
import StormoClient

/// The routes that record, list and undo the corrections of a meter.
struct CorrectionRoutes {
    let energy: EnergyStore

    private var rules: EnergySettings { energy.settings.rules }

    var routes: [Route] {
        [
            Route(
                .get, "/floors/{n}/corrections", .client, .listCorrections(rules), touches: .path(.read, .floor, "n")
            ) { try await zoned().list($0) },
            Route(.post, "/floors/{n}/corrections", .operator, .addCorrection(rules), touches: .closed) {
                try await zoned().add($0)
            },
            Route(.delete, "/floors/{n}/corrections/{id}", .operator, .undoCorrection(rules), touches: .closed, undo),
        ]
    }

    private func zoned() async throws -> Self { Self(energy: try await energy.zoned()) }

    private func list(_ call: Call) async throws -> Response {
        Response.list(try await energy.corrections(floor: call.floor(rules)).entries.reversed().map(encoded))
    }

    private func add(_ call: Call) async throws -> Response {
        let (floor, body) = (try call.floor(rules), try call.fields())
        let correction = try correction(in: body)
        let changed = try await energy.correct(floor: floor) { log, _ in
            log.add([correction], comment: body.given("comment")?.text, by: call.author)
        }
        guard let entry = changed?.log.entries.last else {
            throw Problem.notFound("floor", "floor \(floor) has never reported")
        }
        return .json(encoded(entry), status: .created)
    }

    private func undo(_ call: Call) async throws -> Response {
        let (floor, id) = (try call.floor(rules), call.parameter("id"))
        let changed = try await energy.correct(floor: floor) { log, _ in log.undo(id: id, by: call.author) }
        guard changed?.log.entries.contains(where: { $0.id == id }) == true else {
            throw Problem.notFound("correction", "floor \(floor) has no such correction")
        }
        return Response(status: .noContent)
    }

    private func correction(in body: BodyValue) throws(Problem) -> MeterCorrection {
        func refusal(_ field: String, _ detail: String) -> Problem {
            .invalidBody([FieldError(field: field, detail: detail)])
        }
        if let atMs = try body.pastMs("at", rules) {
            guard body.has("old_kwh") == body.has("new_kwh") else {
                throw refusal("old_kwh", "expected both old_kwh and new_kwh, or neither")
            }
            return .swap(atMs: atMs, oldKwh: body.given("old_kwh")?.number, newKwh: body.given("new_kwh")?.number)
        }
        let (fromMs, toMs) = (try body.pastMs("from", rules) ?? 0, try body.pastMs("to", rules) ?? 0)
        for (field, ms) in [("from", fromMs), ("to", toMs)] where !ms.isMultiple(of: QuarterEnergy.lengthMs) {
            throw refusal(field, "expected a whole quarter of an hour")
        }
        guard fromMs < toMs else { throw refusal("from", "is not before to") }
        return .energy(
            fromMs: fromMs, toMs: toMs, kwh: body["kwh"].number, exportedKwh: body.given("exported_kwh")?.number)
    }

    private func encoded(_ entry: CorrectionLog.Entry) -> [UInt8] {
        var writer = JSONWriter()
        writer.object { json in
            var times: [(String, Int64?)] = [("made_at", entry.made.atMs), ("undone_at", entry.undone?.atMs)]
            var numbers: [(String, Double?)] = []
            json.member("id", entry.id)
            switch entry.correction {
            case .factor(let factor, let fromMs):
                json.member("kind", "factor")
                (times, numbers) = (times + [("valid_from", fromMs)], [("factor", factor)])
            case .netPhases(let isOn, let fromMs):
                json.member("kind", "net_phases")
                json.member("net_phases", isOn)
                times.append(("valid_from", fromMs))
            case .swap(let atMs, let oldKwh, let newKwh):
                json.member("kind", "swap")
                (times, numbers) = (times + [("at", atMs)], [("old_kwh", oldKwh), ("new_kwh", newKwh)])
            case .energy(let fromMs, let toMs, let kwh, let exportedKwh):
                json.member("kind", "energy")
                (times, numbers) = (
                    times + [("from", fromMs), ("to", toMs)], [("kwh", kwh), ("exported_kwh", exportedKwh)]
                )
            }
            for case (let name, let number?) in numbers { json.member(name, number) }
            for case (let name, let ms?) in times { json.member(name, EnergyTime.text(ms, zone: rules.baseline.zone)) }
            for case (let name, let text?) in [
                ("made_by", entry.made.name), ("undone_by", entry.undone?.name), ("comment", entry.comment),
            ] { json.member(name, text) }
        }
        return writer.bytes
    }
}

extension Call {
    var author: CorrectionLog.Author { .init(name: identity.name, atMs: EnergyTime.nowMs()) }
}

extension BodyValue {
    /// A member of the schema ``Schema/past(_:)``, in milliseconds since 1970. Only the building's zone shows whether it has passed.
    func pastMs(_ name: String, _ rules: EnergySettings) throws(Problem) -> Int64? {
        guard let text = given(name)?.text else { return nil }
        guard let ms = EnergyTime.moment(text, zone: rules.baseline.zone),
            ms <= rules.reading.latestMs(nowMs: EnergyTime.nowMs())
        else {
            throw .invalidBody([
                FieldError(
                    field: name, detail: "is in the future, or the clocks skipped it; only the past can be corrected")
            ])
        }
        return ms
    }
}

extension Schema {
    static let correctionComment = Member.optional(
        "comment", .text(1...CorrectionLog.commentBytesMax), "The reason, for the history of corrections.")

    /// A date or a time that has passed. Without an offset it is in the building's zone.
    static func past(_ rules: EnergySettings) -> Schema {
        text(10...40).validated {
            EnergyTime.moment($0.text, zone: .utc) ?? .min >= rules.reading.earliestMs
                ? nil : "expected a date or a time from 2000 on, as in 2026-11-30 or 2026-11-30T08:15"
        }
    }

    fileprivate static let correction: Schema = {
        let own: [Member] = [
            .required("id", .text), .required("kind", .words(["factor", "net_phases", "swap", "energy"])),
            .required("made_at", .moment), .required("made_by", .text), .optional("undone_by", .text),
            .optional("net_phases", .flag), correctionComment,
        ]
        let times: [Member] = ["undone_at", "valid_from", "at", "from", "to"].map { .optional($0, .moment) }
        let numbers: [Member] = ["factor", "old_kwh", "new_kwh", "kwh", "exported_kwh"].map { .optional($0, .number) }
        return object(own + times + numbers).named("Correction")
    }()
}

extension Operation {
    fileprivate static func listCorrections(_ rules: EnergySettings) -> Operation {
        Operation(
            "listCorrections", .meters,
            "Lists the corrections of a floor, the newest first, including those that were undone.",
            parameters: [.floor(rules)], answers: [.json(.counted(.correction)), .noFloor])
    }

    fileprivate static func addCorrection(_ rules: EnergySettings) -> Operation {
        let kwh = Schema.number(rules.reading.kwh)
        let swap = Schema.closed([
            .required("kind", .words(["swap"])),
            .required("at", .past(rules), "When the meter was replaced, to within an hour."),
            .optional("old_kwh", kwh, "The old meter's last register."),
            .optional("new_kwh", kwh, "The new meter's first register."), Schema.correctionComment,
        ]).when { $0.json["kind"] == .string("swap") }
        let energy = Schema.closed([
            .required("kind", .words(["energy"])),
            .required("from", .past(rules), "A date, or a whole quarter of an hour."),
            .required("to", .past(rules), "The end, which is not included."), .required("kwh", kwh),
            .optional("exported_kwh", kwh), Schema.correctionComment,
        ])
        return Operation(
            "addCorrection", .meters, "Records the swap of a meter, or the true energy of a time.",
            details: "A time without an offset is in the building's zone.", parameters: [.floor(rules)],
            body: .either([swap, energy]).example(
                #"{"kind":"energy","from":"2025-11-16","to":"2025-11-17","kwh":4.8}"#),
            idempotencyKey: .isRepeatable, answers: [.json(.correction, status: .created), .noFloor])
    }

    fileprivate static func undoCorrection(_ rules: EnergySettings) -> Operation {
        Operation(
            "undoCorrection", .meters, "Undoes a correction. It stays in the history.",
            parameters: [.floor(rules), .path("id", .text, "The correction.")],
            answers: [
                .empty("the correction is undone"), .noFloor,
                .problem(.notFound, "correction_not_found", "the floor has no such correction"),
            ])
    }
}
