import Tables

/// A part of an order that a column can hold.
enum OrderField: String, CaseIterable, Sendable {
    case reference, time
    /// Latitude and longitude in one cell.
    case origin
    case originLat = "origin_lat"
    case originLon = "origin_lon"
    case destination
    case destinationLat = "destination_lat"
    case destinationLon = "destination_lon"
    case weight = "weight_kg"
    case priority, earliest, latest
    /// The day of the delivery, a range of times, or both.
    case window
    case weightUnit = "weight_unit"
    case timeZone = "time_zone"
    case status

    /// The field that a column is named after in the documented form.
    init?(label: String) { self.init(rawValue: label == "weight" ? "weight_kg" : label) }

    var holdsTimes: Bool { [.time, .earliest, .latest, .window].contains(self) }

    /// The field of a column that says how other cells of its row are meant.
    init?(qualifying column: TableColumn) {
        let name = Words(column.name)
        let holdsUnits = column.values.contains { WeightUnit($0) != nil }
        if name.has("*status* stato") {
            self = .status
        } else if name.has("time_zone timezone tz zeitzone fuso") {
            self = .timeZone
        } else if name.has("unit* uom um u_m *einheit* measure*"), holdsUnits {
            self = .weightUnit
        } else {
            return nil
        }
    }
}

/// The unit of a weight.
enum WeightUnit: String, CaseIterable, Sendable {
    case kg, g, lb, oz

    /// Reads a symbol or a name.
    init?(_ word: String) {
        let words = Words(word)
        guard words.list.count == 1, let unit = Self.allCases.first(where: { words.has($0.names) }) else { return nil }
        self = unit
    }

    var kilograms: Double {
        switch self {
        case .kg: 1
        case .g: 0.001
        case .lb: 0.453_592_37
        case .oz: 0.453_592_37 / 16
        }
    }

    private var names: Words.Vocabulary {
        switch self {
        case .kg: "kg kgs kilo kilos kilogram* chili chilogrammi"
        case .g: "g gr gram grams gramm grammi grammes"
        case .lb: "lb lbs pound pounds"
        case .oz: "oz ounce ounces"
        }
    }
}

/// What a column's name says, in English, German or Italian.
struct OrderLabel {
    enum Meaning {
        case origin, destination, start, end, latitude, longitude
        case time, placed, earliest, latest, negation, window
        case order, reference, number, weight, value, priority
    }

    private static let vocabularies: [(Meaning, Words.Vocabulary)] = [
        (
            .origin,
            """
            origin* orig pickup* pick pu collect* source src sender shipper depot store warehouse restaurant merchant
            abhol* absender* herkunft* quell* partenza ritiro mittente prelievo
            """
        ),
        (
            .destination,
            """
            destination* dest dst dropoff* drop deliver delivery target recipient customer receiver
            ziel* liefer* zustell* empfanger* empfaenger* kunde* destinazione arrivo consegna destinatario cliente
            """
        ),
        (.start, "from start* von da 1"), (.end, "to end ende nach a al 2"),
        (.latitude, "*lat *latitud* *breite* y"), (.longitude, "*lon *lng *long *longitud* *lange* *laenge* x"),
        (.time, "time timestamp ts date datetime day *zeit* *datum *termin data ora orario oraria giorno"),
        (.placed, "created creation placed ordered erstell* bestellt *eingang creato creazione"),
        (.earliest, "earliest after ready fruhest* fruehest* ab *beginn dalle dal inizio dopo oltre"),
        (
            .latest,
            "latest before by until due deadline spatest* spaetest* bis vor *frist entro alle fine prima scadenza"
        ),
        (.negation, "not nicht non"), (.window, "window slot timeslot *fenster* fascia finestra"),
        (.order, "order bestell* auftrag* ordine"), (.reference, "ref reference *referenz* rif riferimento"),
        (.number, "id no nr num number code *nummer *nr n numero codice"),
        (.weight, "weight wt mass payload *gewicht masse peso"), (.value, "value wert valore"),
        (.priority, "priority prio priorit* urgency dringlichkeit urgenza"),
    ]
    private static let fillers: Words.Vocabulary = """
        up off at on of the in am di del della dell der des deg degrees grad gradi wgs 84 utc gmt local requested external
        location position point coord* koordinat* gps latlng latlon posizione punto
        parcel package total gross paket* sendung* brutto pacco collo lordo
        """

    private(set) var meanings: Set<Meaning> = []
    private(set) var unit: WeightUnit?

    /// Returns nil if any word is unknown, because it may change the sense, as in `max_weight` or `weight (stone)`.
    init?(_ text: String) {
        for word in Words(text).list {
            let words = Words(word)
            let found = Self.vocabularies.filter { words.has($0.1) }.map(\.0)
            let stated = WeightUnit(word)
            guard !found.isEmpty || stated != nil || words.has(Self.fillers) else { return nil }
            meanings.formUnion(found)
            unit = stated ?? unit
        }
        if meanings.isEmpty, unit == nil { return nil }
    }

    /// Whether a cell below a header of this label can be its unit.
    func hasUnit(_ cell: String) -> Bool {
        has(.latitude, .longitude)
            ? cell.contains("°") || Words(cell).has("deg* grad*") : has(.weight) && WeightUnit(cell) != nil
    }

    /// The field of a bare latitude or longitude in a file whose origin a flag gives.
    var bareCoordinate: OrderField? {
        guard has(.latitude) != has(.longitude), isOrigin == nil else { return nil }
        return has(.latitude) ? .destinationLat : .destinationLon
    }

    /// Whether the label names the origin or the destination; nil for neither or both.
    var isOrigin: Bool? {
        let (origin, destination) = has(.origin, .destination) ? (Meaning.origin, Meaning.destination) : (.start, .end)
        return has(origin) == has(destination) ? nil : has(origin)
    }

    /// The field of a column with this label. Of several columns for one field, that of the lowest rank is read.
    func field(of column: TableColumn) -> (field: OrderField, rank: Int)? {
        if has(.latitude) != has(.longitude) {
            // A title over a group of columns may name the end. It is the first note after the unit.
            guard let isOrigin = isOrigin ?? column.notes.prefix(2).compactMap({ OrderLabel($0)?.isOrigin }).first
            else {
                return nil
            }
            let (latitude, longitude): (OrderField, OrderField) =
                isOrigin ? (.originLat, .originLon) : (.destinationLat, .destinationLon)
            return (has(.latitude) ? latitude : longitude, 1)
        }
        if has(.weight) || meanings.isEmpty { return (.weight, 1) }
        if has(.value) { return nil }
        if has(.priority) { return (.priority, 1) }
        if has(.reference) { return (.reference, 1) }
        if has(.time, .placed, .earliest, .latest, .window) || column.holdsTimes { return timeField }
        if let isOrigin {
            let holdsPlaces = column.values.contains { OrderTable.place(inCell: $0) != nil }
            return holdsPlaces ? (isOrigin ? .origin : .destination, 1) : nil
        }
        return has(.order, .number) ? (.reference, has(.order) ? 2 : 3) : nil
    }

    private var timeField: (field: OrderField, rank: Int)? {
        let isStart = has(.earliest, .latest) ? has(.earliest) != has(.negation) : has(.start, .end) ? has(.start) : nil
        switch isStart {
        case true?: return (.earliest, 1)
        // Orders have no deadline for the pick-up.
        case false?: return has(.origin) ? nil : (.latest, 1)
        case nil where has(.origin): return (.earliest, 2)
        case nil where has(.window, .destination): return (.window, has(.window) ? 1 : 2)
        case nil: return (.time, has(.placed, .order) ? 1 : 2)
        }
    }

    private func has(_ any: Meaning...) -> Bool { !meanings.isDisjoint(with: any) }
}
