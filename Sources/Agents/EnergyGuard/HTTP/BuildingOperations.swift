import EnergyGuardRules
import Gateway
import HTTPTypes

extension Operation.Group {
    static let building = Operation.Group(
        name: "Building",
        note:
            "The meter tree, the tariff, and reports on the whole building. A meter is identified by its floor number.")
}

extension Schema {
    static let label = text(1...FloorDocument.nameBytesMax)

    fileprivate static func node(_ rules: EnergySettings) -> [Member] {
        [
            .optional("floor", floor(rules), "Present for a meter."), .optional("group", text, "Present for a group."),
            MeterTreeDocument.parent(rules.reading), .required("name", text.orNull),
            .required("depth", count, "Levels under the first node."),
        ]
    }

    fileprivate static let span: [Member] = [.required("from", moment), .required("to", moment)]

    static let energyQuality = Member.required(
        "quality", words(EnergyQuality.self), "Only `measured` energy is complete.")

    private static var reviewItem: Schema {
        let energy: [Member] = [
            .required("kind", words(["energy"])), .required("kwh", number), .optional("exported_kwh", number),
        ]
        let correction = object(span + energy)
        let members: [Member] = [
            energyQuality, .required("cause", words(EnergyDoubt.Cause.self)),
            .required("kwh", number, "The energy that the totals include for this time."),
            .required("accept", correction, "The body for `POST /floors/{n}/corrections` that confirms it."),
            .required(
                "reject", correction.orNull, "The body that counts the other evidence instead; null if there is none."),
        ]
        return object(span + members)
    }

    fileprivate static func report(_ rules: EnergySettings) -> Schema {
        let total: [Member] = [
            .required("kwh", number.orNull, "Null if unknown."), .optional("exported_kwh", number),
            .required("complete", flag, "False if energy may be missing or wrong."), energyQuality,
        ]
        let periods = Member.optional("periods", list(object(total)), "One total for each of the report's periods.")
        let line = object([
            .required("kind", words(Bill.Line.Kind.self)), .optional("band", text),
            .optional("name", text, "Of a tax or levy."),
            .optional("from", moment, "With `to`, the time of the line's tariff if the range has several."),
            .optional("to", moment), .required("quantity", number),
            .required("price", number), .optional("at", moment, "The start of the month's highest quarter."),
            .optional("share", number, "The share of the month that the range covers."), .required("amount", number),
        ])
        let peak = object([.required("kw", number), .required("at", moment), .required("complete", flag)])
        let cost = object([.required("total", number), .required("complete", flag), .optional("lines", list(line))])
        let solar = object([
            .required("generated_kwh", number.orNull),
            .required("self_consumed_kwh", number.orNull, "Generated and not exported."),
            .required("consumption_kwh", number.orNull, "Imported and self-consumed."),
            .required("saving", number.orNull, "What the self-consumed energy would have cost."),
            .required("complete", flag),
        ])
        let figures: [Member] =
            total + [
                .required("solar", solar.orNull, "Null unless the node is a generator or has one under it."),
                .required("base_load_kw", number.orNull, "The power that the load exceeds 95 % of the time."),
                .required("peak", peak.orNull, "The highest measured quarter of an hour."),
                .required("cost", cost.orNull, "Null without a tariff or without data."),
                .required("rest", object(total + [periods]).orNull, "The net energy that no sub-meter accounts for."),
                .required("missing", list(floor(rules)), "The meters that have no data at all in the range."),
            ]
        let comparison: [Member] = [
            .required("change", number.orNull, "The relative change against the same part of the previous period."),
            .required("previous", object(figures)), periods,
            .required(
                "review", list(reviewItem),
                "Up to \(BuildingReport.reviewItemsMax) times in which the meter's energy is in doubt or missing."),
            .required("review_count", count, "The number of all such times."),
        ]
        return object(
            span + [
                .required("time_zone", text), .required("ongoing", flag, "True until an hour after the range's end."),
                .required("previous", object(span + [.required("compared_until", moment)])),
                .required("preceding", object(span), "The period directly before the range."),
                .required("currency", text.orNull), .required("by", words(ConsumptionPeriod.self)),
                .required("periods", list(object(span))),
                .required("nodes", list(object(node(rules) + figures + comparison)), "Each node before its children."),
            ]
        ).named("BuildingReport")
    }
}

extension Operation {
    static func part(_ rules: EnergySettings) -> [Parameter] {
        [
            .query("floor", .floor(rules), "Only this meter and those under it."),
            .query("group", .text, "Only this group of the meter tree."),
        ]
    }

    static var fromAndTo: [Parameter] {
        let dateOrTime = Schema.either([.text(matching: "^[0-9]{4}-[0-9]{2}-[0-9]{2}$"), .time])
        return [
            .query("from", dateOrTime, "A time, or a date in the building's zone. Default: the start of the month."),
            .query("to", dateOrTime, "The end, which is not included. Default: the end of the month of `from`."),
        ]
    }

    private static func range(byDefault: String) -> [Parameter] {
        fromAndTo + [.query("by", .words(ConsumptionPeriod.self), "The period. Default: \(byDefault).")]
    }

    private static let damaged = Answer.problem(
        .conflict, "damaged_document", "the stored tree or tariff cannot be read")

    static let partProblems: [Answer] = [
        damaged,
        .problem(.notFound, "meter_not_found", "the building has no such meter or group"),
        .problem(.conflict, "too_many_meters", "the part has more than \(BuildingPart.metersMax) meters"),
    ]

    static func readBuilding(_ rules: EnergySettings) -> Operation {
        let data = Schema.Member.required(
            "data", Schema.object(Schema.span).orNull, "The time for which a meter has data.")
        let building = Schema.object([
            .required("name", .text.orNull), .required("time_zone", .text), .required("now", .moment),
            .required(
                "time_zone_known", .flag, "If false, days are in UTC, and a tariff with bands or dates gives no cost."),
            .required("nodes", .list(.object(Schema.node(rules) + [data])), "Each node before its children."),
        ])
        return Operation(
            "readBuilding", .building, "Lists all meters in the order of the meter tree.", parameters: part(rules),
            answers: [.json(building)] + partProblems)
    }

    static func readBuildingReport(_ rules: EnergySettings) -> Operation {
        Operation(
            "readBuildingReport", .building,
            "Returns energy, base load, peak and cost of every meter, for a range and for the period before it.",
            details:
                "The first node has `periods`, and so do its children if there are at most \(BuildingRoutes.chartedChildrenMax).",
            parameters: part(rules) + range(byDefault: "one that suits the range") + [
                .query(
                    "compare", .words(ReportRange.Comparison.self),
                    "The period of `previous`. Default: `previous`, the one directly before.")
            ],
            answers: [.json(.report(rules))] + partProblems)
    }

    static func exportBuildingConsumption(_ rules: EnergySettings) -> Operation {
        Operation(
            "exportBuildingConsumption", .building, "Returns the consumption of all meters as one CSV file.",
            parameters: part(rules) + range(byDefault: "`day`"),
            answers: [.text("text/csv", "one line per meter and period")] + partProblems)
    }

    static func readMeterTree(_ rules: EnergySettings) -> Operation {
        read("readMeterTree", "Returns the meter tree.", MeterTreeDocument.schema(rules.reading))
    }

    static func setMeterTree(_ rules: EnergySettings) -> Operation {
        replace(
            "setMeterTree", "Replaces the meter tree. A tree with a cycle is refused.",
            MeterTreeDocument.schema(rules.reading),
            example: #"{"name":"Head office","main":100,"nodes":[{"floor":31,"parent":3}]}"#)
    }

    static var readTariff: Operation {
        read(
            "readTariff", "Returns the newest tariff with the `earlier` ones, or an empty object if there is none.",
            TariffDocument.schema)
    }

    static var setTariff: Operation {
        var operation = replace(
            "setTariff",
            "Adds the tariff of a period if it has `valid_from`, and otherwise replaces all. An empty object removes them.",
            TariffDocument.schema,
            example:
                #"{"currency":"EUR","price":0.22,"bands":[{"name":"Night","price":0.17,"from":"23:00","to":"07:00"}],"demand_price":6.5}"#
        )
        operation.answers.append(
            .problem(.conflict, "time_zone_unknown", "the tariff has bands or dates, and the building has no time zone")
        )
        return operation
    }

    private static func read(_ id: String, _ summary: String, _ schema: Schema) -> Operation {
        Operation(
            id, .building, summary, parameters: [.ifChanged, .ifMatch],
            answers: [
                .json(schema, headers: ["ETag"]),
                .empty("the version is unchanged", status: .notModified, headers: ["ETag"]), .otherVersion,
                damaged,
            ])
    }

    private static func replace(_ id: String, _ summary: String, _ schema: Schema, example: String) -> Operation {
        Operation(
            id, .building, summary, parameters: [.ifMatch, .ifNoneMatch], body: schema.example(example),
            answers: [
                .json(schema, headers: ["ETag"]),
                .problem(.preconditionFailed, "precondition_failed", "the stored document has another version"),
            ])
    }
}
