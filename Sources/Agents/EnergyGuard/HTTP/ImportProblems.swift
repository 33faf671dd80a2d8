import ApplicationKit
package import Gateway
import HTTPTypes
import JSON

extension ImportError: ProblemConvertible {
    var problem: Problem {
        switch self {
        case .unknown: .notFound("import", description)
        case .overtaken: .conflict("import_overtaken", description)
        case .noReadings, .tooManyFloors: .fileRefused(description, choices: [])
        }
    }
}

extension MeterFileRefusal: ProblemConvertible {
    package var problem: Problem { .fileRefused(reason, choices: choices) }
}

extension Problem {
    fileprivate static func fileRefused(_ reason: String, choices: [MeterFileRefusal.Choice]) -> Problem {
        Problem(
            .unprocessableContent, "file_refused", "The file cannot be imported as it is", reason,
            members: { writer in
                writer.name("choices")
                writer.raw(StoredJSON.encode(choices))
            })
    }
}
