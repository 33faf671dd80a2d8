import EnergyGuardRules
import Gateway
import HTTPTypes

extension Operation {
    static func previewImport(_ rules: EnergySettings) -> Operation {
        Operation(
            "previewImport", .imports, "Reads a meter's file and returns what an import would store.",
            parameters: Parameter.fileOptions(rules), idempotencyKey: .isRepeatable,
            answers: [.json(.preview(rules)), .fileRefused]
        ).takingFile(bytesMax: ImportRoutes.fileBytesMax)
    }

    static func importFile(_ rules: EnergySettings) -> Operation {
        Operation(
            "importFile", .imports, "Imports a meter's file as a whole.",
            details: "The response comes when the import is complete. Until then, `GET /imports` shows its progress.",
            parameters: [.fileName] + Parameter.fileOptions(rules), idempotencyKey: .isRepeatable,
            answers: [
                .json(.listedImport(rules), status: .created),
                .json(.listedImport(rules), "The same readings were imported before; nothing was changed."),
                .fileRefused, .importOvertaken,
            ]
        ).takingFile(bytesMax: ImportRoutes.fileBytesMax)
    }

    static func replaceImport(_ rules: EnergySettings) -> Operation {
        Operation(
            "replaceImport", .imports, "Replaces an import by a corrected file, in one step.",
            parameters: [.importID, .fileName] + Parameter.fileOptions(rules), idempotencyKey: .isRepeatable,
            answers: [.json(.listedImport(rules)), .noImport, .fileRefused, .importOvertaken]
        ).takingFile(bytesMax: ImportRoutes.fileBytesMax)
    }

    static func listImports(_ rules: EnergySettings, _ limits: GatewayLimits) -> Operation {
        Operation(
            "listImports", .imports, "Lists imports, the newest first.",
            parameters: [.limit(limits), .cursor, .query("floor", .floor(rules), "Only the imports of this floor.")],
            answers: [.json(.page(of: .listedImport(rules), [.required("time_zone", .text, "The building's.")]))])
    }

    static func readImport(_ rules: EnergySettings) -> Operation {
        Operation(
            "readImport", .imports, "Returns an import.", parameters: [.importID],
            answers: [.json(.listedImport(rules)), .noImport])
    }

    static let undoImport = Operation(
        "undoImport", .imports, "Undoes an import. Live readings and other imports stay.", parameters: [.importID],
        answers: [.empty("the import was undone"), .noImport])
}

extension Operation.Group {
    fileprivate static let imports = Self(
        name: "Imports", note: "Files of meters and utilities, in the formats that `stormo energy import` reads.")
}

extension Operation.Parameter {
    fileprivate static let importID = path("id", .text(matching: ImportID.pattern), "The import.")
    fileprivate static let fileName = query(
        "name", .text(1...ImportFile.nameLengthMax), "The name under which the file is listed.")

    fileprivate static func fileOptions(_ rules: EnergySettings) -> [Self] {
        let described: [Self] = [
            .query("floor", .floor(rules), "The floor of all readings."),
            .query(
                "override", .flag, "Whether the file replaces the consumption of its time, also that of live readings."),
            .query("time-zone", .text, "The zone of times without an offset. Default: the building's."),
        ]
        return described
            + MeterFileOptions.names.filter { $0 != "floor" && $0 != "time-zone" }.map {
                .query($0, .text, "As `--\($0)` of `stormo energy import`.")
            }
    }
}

extension Operation.Answer {
    fileprivate static let noImport = problem(.notFound, "import_not_found", "the import does not exist")
    fileprivate static let importOvertaken = problem(
        .conflict, "import_overtaken", "another request has undone or replaced the import meanwhile")
    fileprivate static let fileRefused = problem(
        .unprocessableContent, "file_refused",
        "the file is damaged or ambiguous; each of `choices` has an `option` and a `value` that decide, and its `meaning`"
    )
}

extension Schema {
    private static let energy: [Member] = [.required("kwh", .number), .optional("exported_kwh", .number)]

    private static func part(_ rules: EnergySettings) -> [Member] {
        [
            .required("floor", floor(rules)), .required("from", .moment, "The time of the first reading."),
            .required("to", .moment, "The time of the last reading."), .required("readings", .count),
        ] + energy
    }

    fileprivate static func listedImport(_ rules: EnergySettings) -> Schema {
        object([
            .required("id", .text), .required("name", .text, "The file's name."), .required("imported_at", .moment),
            .required("state", .words(ImportListing.State.self)), .required("readings", .count),
            .required("published", .count, "The readings that are in the history so far."),
            .required("floors", .list(.object(part(rules)))),
            .optional("override", .flag, "True if the file replaces other sources."),
            .optional("repeated", .flag, "In the response to a file: whether it had been imported before."),
            .optional(
                "warnings", .list(.text),
                "In the response to a file: skipped lines, gaps, and values that do not count."),
        ]).named("Import")
    }

    fileprivate static func preview(_ rules: EnergySettings) -> Schema {
        let days = Schema.list(
            .object(
                [.required("date", .text)] + energy + [
                    .optional("missing", .flag, "True if the day's consumption is unknown.")
                ]))
        let choices = Schema.list(.object(["option", "value", "meaning"].map { .required($0, .text) }))
        return object([
            .required("understood", .list(.text), "How the file was read, in sentences."),
            .required("warnings", .list(.text)), .required("skipped", .count, "Lines that are not readings."),
            .required("floors", .list(.object(part(rules) + [.required("days", days)]))),
            .required(
                "unused", choices,
                "The unused columns of changing numbers, each with the option that chooses it, and its total."),
        ])
    }
}
