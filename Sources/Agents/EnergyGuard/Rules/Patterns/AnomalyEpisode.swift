/// Makes one alert of the high scores that belong together.
package struct AnomalyEpisode: Equatable, Codable, Sendable {
    private var restUntil = 0
    private var kind: AnomalyKind?
    /// Whether something unusual is going on.
    package var isActive: Bool { kind != nil }

    /// Nothing unusual yet.
    package init() {}

    /// Takes in the score of a step, counted from 0; true for the one with which something unusual begins. It ends when the
    /// score has halved. For some steps after its beginning only a flat line or a drift begins, and those once.
    package mutating func begins(_ surprise: SeriesModel.Surprise, step: Int, settings: PatternSettings) -> Bool {
        if surprise.score < settings.alertScore / 2 { kind = nil }
        let isNew = surprise.kind.isLasting ? surprise.kind != kind : step >= restUntil
        guard isNew, surprise.score >= settings.alertScore else { return false }
        kind = surprise.kind
        restUntil = step + settings.restSteps
        return true
    }
}
