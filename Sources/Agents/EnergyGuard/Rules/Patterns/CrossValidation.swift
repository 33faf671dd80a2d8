/// Estimates the score on unseen kinds of series: each category is scored with the settings that are best on all the others.
package struct CrossValidation: Sendable {
    /// A labelled series, and the rows that each of ``candidates`` detects in it.
    package struct Series: Sendable {
        let category: String
        let rows: Int
        let windows: [ClosedRange<Int>]
        let detections: [[Int]]

        /// Creates a series; `detections` has the order of the candidates.
        package init(category: String, rows: Int, windows: [ClosedRange<Int>], detections: [[Int]]) {
            (self.category, self.rows, self.windows, self.detections) = (category, rows, windows, detections)
        }
    }

    /// A category that was left out.
    package struct Fold: Sendable {
        /// Its name.
        package let category: String
        /// The candidate that the other categories select.
        package let selected: PatternSettings
        /// The category's standard score with that candidate.
        package let score: CorpusScore
    }

    /// Every choice of models with every threshold, in descending order. A tie selects the first.
    package static let candidates = PatternSettings.Models.allCases.flatMap { models in
        [1, 0.7, 0.5, 0.35, 0.25, 0.18].map { threshold in
            var settings = PatternSettings()
            (settings.models, settings.threshold) = (models, threshold)
            return settings
        }
    }

    /// One fold for each category, in alphabetical order.
    package let folds: [Fold]
    /// The scores of all folds together, in the order of ``CorpusScore/Profile/all``.
    package let scores: [CorpusScore]
    /// The candidate that all categories together select.
    package let selected: PatternSettings

    /// Returns nil unless at least two categories have labelled windows.
    package init?(_ corpus: [Series]) {
        guard Set(corpus.filter { !$0.windows.isEmpty }.map(\.category)).count >= 2 else { return nil }
        var scores = CorpusScore.Profile.all.map(CorpusScore.init)
        folds = Set(corpus.map(\.category)).sorted().map { category in
            let best = Self.bestCandidate(for: corpus.filter { $0.category != category })
            let leftOut = corpus.filter { $0.category == category }
            scores = scores.map { Self.adding(leftOut, candidate: best, to: $0) }
            return Fold(
                category: category, selected: Self.candidates[best], score: Self.adding(leftOut, candidate: best))
        }
        self.scores = scores
        selected = Self.candidates[Self.bestCandidate(for: corpus)]
    }

    /// Ranks a candidate by the mean of its points and those of its neighbouring thresholds. With a few dozen windows, a narrow peak
    /// is luck.
    private static func bestCandidate(for corpus: [Series]) -> Int {
        let points = candidates.indices.map { adding(corpus, candidate: $0).points }
        let ranks = candidates.indices.map { index in
            let near = candidates.indices.filter {
                abs($0 - index) <= 1 && candidates[$0].models == candidates[index].models
            }
            return near.reduce(0) { $0 + points[$1] } / Double(near.count)
        }
        return ranks.indices.max { ranks[$0] < ranks[$1] } ?? 0
    }

    private static func adding(
        _ corpus: [Series], candidate: Int, to score: CorpusScore = CorpusScore(.standard)
    ) -> CorpusScore {
        corpus.reduce(into: score) { $0.add(rows: $1.rows, windows: $1.windows, detected: $1.detections[candidate]) }
    }
}
