/// The words that dates contain in the languages of western Europe, in the form of ``Words/folded(_:)``.
enum DateWords {
    static let beforeClock: Set<String> = ["at", "um", "kl", "klo", "om", "a", "alle", "ore"]
    static let afterClock: Set<String> = ["uhr", "uur", "h"]
    static let betweenStamps: Set<String> = ["to", "bis", "tot", "til", "till", "a", "au", "al"]
    static let inDay: Set<String> = ["de", "of", "st", "nd", "rd", "th", "er", "feira"]

    /// Abbreviations that name one offset. `IST` and `CST` name several, and are left out.
    static let zoneOffsetMinutes: [String: Int] = [
        "z": 0, "utc": 0, "gmt": 0, "wet": 0, "west": 60, "bst": 60, "cet": 60, "mez": 60, "cest": 120, "mesz": 120,
        "eet": 120, "eest": 180, "est": -300, "edt": -240, "cdt": -300, "mst": -420, "mdt": -360, "pst": -480,
        "pdt": -420, "aest": 600, "aedt": 660, "acst": 570, "acdt": 630, "awst": 480, "nzst": 720, "nzdt": 780,
    ]

    private static let months = [
        "january januar janner janvier gennaio enero janeiro januari tammikuuta",
        "february februar fevrier febbraio febrero fevereiro februari helmikuuta",
        "march marz mrz mars marzo marco maart mrt marts maaliskuuta", "april avril aprile abril huhtikuuta",
        "may mai maggio mayo maio mei maj toukokuuta", "june juni juin giugno junio junho kesakuuta",
        "july juli juillet luglio julio julho heinakuuta", "august aout agosto augustus augusti elokuuta",
        "september septembre settembre septiembre setembro syyskuuta",
        "october oktober octobre ottobre octubre outubro lokakuuta", "november novembre noviembre novembro marraskuuta",
        "december dezember decembre dicembre diciembre dezembro desember joulukuuta",
    ].map { $0.split(separator: " ") }

    private static let weekdays = """
        monday tuesday wednesday thursday friday saturday sunday montag dienstag mittwoch donnerstag freitag samstag \
        sonntag lundi mardi mercredi jeudi vendredi samedi dimanche lunedi martedi mercoledi giovedi venerdi sabato \
        domenica lunes martes miercoles jueves viernes sabado domingo segunda terca quarta quinta sexta maandag dinsdag \
        woensdag donderdag vrijdag zaterdag zondag mandag tirsdag tisdag onsdag torsdag fredag lordag sondag \
        maanantai tiistai keskiviikko torstai perjantai lauantai sunnuntai poniedzialek wtorek sroda czwartek piatek \
        sobota niedziela pondeli utery streda ctvrtek patek nedele ponedeljek torek sreda cetrtek petek nedelja \
        hetfo kedd szerda csutortok pentek szombat vasarnap luni marti miercuri joi vineri sambata duminica \
        esmaspaev teisipaev kolmapaev neljapaev reede laupaev puhapaev pondelok utorok stvrtok piatok nedela
        """.split(separator: " ")

    /// The month, from 1, that a name or its first three or more letters stand for.
    static func month(_ word: String) -> Int? {
        guard word.utf8.count >= 3 else { return nil }
        return months.firstIndex { $0.contains { $0.utf8.starts(with: word.utf8) } }.map { $0 + 1 }
    }

    static func isWeekday(_ word: String) -> Bool {
        word.utf8.count >= 2 && weekdays.contains { $0.utf8.starts(with: word.utf8) }
    }
}
