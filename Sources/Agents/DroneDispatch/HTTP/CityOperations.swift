import DroneDispatchRules
import Gateway
import HTTPTypes
import JSON

// Operations of CityRoutes.
extension Operation {
    private static let noClosure = Answer.problem(
        .notFound, "closure_not_found", "the closure does not exist or has ended")

    private static let closureEnd: [Schema.Member] = [
        .optional("end", .time, "When the area opens again, at most a year ahead."),
        .optional(
            "duration_ms", .whole(1...Int(ClosureLimits.aheadMaxMs)),
            "Instead of `end`. It counts from the start, or from now if that is later."),
    ]

    static let readCity = Operation(
        "readCity", .fleet, "Returns the city's bounds, zones, charge points and no-fly areas.",
        parameters: [
            .query(
                "simplified", .flag,
                "For maps only: above 50,000 corners, borders are approximated and circles have an empty `polygon`."),
            .ifChanged, .ifMatch,
        ],
        answers: [
            .json(.city, headers: ["ETag"]), .empty("the city is unchanged", status: .notModified, headers: ["ETag"]),
            .otherVersion,
        ])

    static let planRoute = Operation(
        "planRoute", .fleet, "Returns the route between two places, or the reason why there is none.",
        parameters: [
            .query("from", Schema.text.example(#""41.9028,12.4964""#), "`latitude,longitude`.", isRequired: true),
            .query("to", Schema.text.example(#""41.8902,12.4922""#), "`latitude,longitude`.", isRequired: true),
            .query("at", .time, "Plans with the areas that are in force at this time. Default: now."),
        ],
        answers: [
            .json(
                .object([
                    .required("route", .list(.position), "The waypoints with both ends; empty if there is no route."),
                    .optional("length", .number, "Metres."),
                    .optional("reason", .words(["outside_city", "no_fly", "no_way", "area_closed"])),
                    .optional("detail", .text), .optional("until", .moment, "When the area in the way opens."),
                ]))
        ])

    private static let windMembers: [Schema.Member] = [
        .required("speed", .number(Wind.speedRangeMps), "Metres per second at the height of the cruise."),
        .required("from", .number(0...360), "The direction from which it blows, in degrees clockwise from north."),
    ]
    private static let wind = Schema.object(
        windMembers + [.optional("at", .moment, "When it was set."), .optional("version", .count)]
    ).named("Wind")

    static let readWind = Operation(
        "readWind", .fleet, "Returns the wind that the fleet plans with.", answers: [.json(wind), damaged])

    static let setWind = Operation(
        "setWind", .fleet, "Sets the wind until it is set again.",
        body: .closed(windMembers).example(#"{"speed":4,"from":270}"#), answers: [.json(wind)])

    static let listClosures = Operation(
        "listClosures", .fleet, "Lists the closures that have not ended.", answers: [.json(.counted(.noFlyArea))])

    static let readClosure = Operation(
        "readClosure", .fleet, "Reads a closure.", answers: [.json(.noFlyArea), noClosure])

    /// GeoJSON may add an altitude, which is not read and may be anything.
    private static let corner = Schema.list(.either([.number, .any])).validated {
        if case .array(let parts) = $0.json, (2...3).contains(parts.count), case .number = parts[0],
            case .number = parts[1]
        {
            return nil
        }
        return "expected [longitude, latitude]"
    }

    @Sendable private static func shapeErrors(_ body: BodyValue) -> [FieldError] {
        let missing = ["center", "radius"].filter { !body.has($0) }
        guard body.has("polygon") == (missing.count == 2) else {
            return [FieldError(field: "polygon", detail: "expected either polygon, or center and radius")]
        }
        return body.has("polygon") ? [] : missing.map { FieldError(field: $0, detail: "is missing; a circle needs it") }
    }

    @Sendable private static func endErrors(_ body: BodyValue) -> [FieldError] {
        body.has("end") != body.has("duration_ms")
            ? [] : [FieldError(field: "end", detail: "expected either end or duration_ms")]
    }

    static let closeArea = Operation(
        "closeArea", .fleet, "Closes a circle or a polygon for a time.",
        details: "Flights are rerouted, and orders that the area blocks wait. It must leave a charge point open.",
        body: .closed(
            [
                .required("name", .text(1...ClosureLimits.nameBytesMax)), .optional("center", .position),
                .optional(
                    "radius", .number, "Metres around `center`: above 0, up to \(Int(ClosureLimits.radiusMaxM))."),
                .optional(
                    "polygon", .list(corner),
                    "Instead of a circle: 3 to \(ClosureLimits.cornersMax) `[longitude, latitude]` corners."),
                .optional("start", .time, "Default: now."),
            ] + closureEnd
        ).relating { shapeErrors($0) + endErrors($0) }.example(
            #"{"name":"Fire","center":{"lat":41.89,"lon":12.49},"radius":300,"duration_ms":3600000}"#),
        answers: [
            .json(.noFlyArea, "the area is closed", status: .created, headers: ["Location"]), damaged,
            .problem(
                .conflict, "too_many_closures", "there are \(ClosureLimits.countMax) closures, or too many corners"),
        ])

    static let changeClosure = Operation(
        "changeClosure", .fleet, "Changes the end of a closure.",
        body: .closed(closureEnd).relating(endErrors).example(#"{"duration_ms":1800000}"#),
        answers: [.json(.noFlyArea), noClosure, damaged])

    static let reopenArea = Operation(
        "reopenArea", .fleet, "Ends a closure now.", answers: [.empty("the area is open"), noClosure, damaged])
}

extension Schema {
    private static let namedPolygon: [Member] = [
        .required("id", text), .required("name", text),
        .required("polygon", list(list(number)), "`[longitude, latitude]` corners."),
    ]

    private static let altitudeLimit = object([
        .required("metres", number), .required("reference", words(["AGL", "AMSL", "WGS84"])),
    ])

    static let noFlyArea = object(
        namedPolygon + [
            .optional("holes", list(list(list(number)))),
            .optional("center", position, "For a circle, which `polygon` encloses."),
            .optional("radius", number, "Metres."), .optional("lower", altitudeLimit),
            .optional("upper", altitudeLimit),
            .optional("start", moment, "The start of its current or next period."), .optional("end", moment),
            .optional("closure", flag, "True for an area that an operator has closed."),
            .optional("active", flag, "Whether a closure has started. Only the routes of closures return it."),
        ]
    ).named("NoFlyArea")

    static let city = object(
        [
            .required(
                "bounds",
                object(
                    [
                        .required("min_lat", number), .required("min_lon", number), .required("max_lat", number),
                        .required("max_lon", number),
                    ] + OriginalFleet.edgeMembers)),
            .required("zones", list(object(namedPolygon + OriginalFleet.zoneMembers).named("Area"))),
            .required(
                "charge_points",
                list(object([.required("id", text), .required("position", position), .optional("places", count)]))),
            .required(
                "no_fly", list(noFlyArea), "The areas that routes avoid now, with one item for each part of an area."),
            .optional("upcoming", list(noFlyArea), "The areas that come into force later."),
            .optional("changes_at", moment, "When the next area comes into force or ends."),
        ] + OriginalFleet.gridMembers
    ).named("City")
}
