import Tables

/// The words of meter files in English, German, French, Italian, Spanish, Portuguese, Dutch and the Nordic languages.
enum MeterVocabulary {
    typealias List = Words.Vocabulary

    // What is measured.
    static let energy: List = """
        *energ* electric* elec elektr* elettric* stroom strom *arbeit* sahko*
        """
    static let power: List = """
        power *leistung* puissance* potenza potencia* *vermogen* *effekt teho demand apower currently
        """
    static let current: List =
        "current corrente courant corriente intensit* intensidad* *stromstarke* stroomsterkte amp amps ampere* il"
    static let voltage: List =
        "volt volts voltage* voltaje *spannung* tension tensione tensao *spanning* spenning spaending jannite vl ul"
    /// Neither active electrical energy nor what belongs to it.
    static let foreign: List = """
        cost* *kosten* kostnad* cout* coste* custo* price* *preis* prix prezzo precio preco *prijs* *pris hinta bedrag betrag \
        importe montant eur euro* usd gbp chf sek nok dkk aud cent cents pence tax vat standing charges fee fees co_2 carbon emission* temp \
        temperatur* *temperatuur lampotila humidity gas gaz gasverb* erdgas aardgas water wasser* eau acqua agua warmte \
        *fernwarme* therm therms ccf m_3 gj react* reatt* reativ* reakt* *blind* indu* capacit* kvar* var varh mvar* \
        apparent* aparente aprt *schein* kva kvah va vah factor *faktor* pf cos freq* hz thd percent rssi linkquality
        """
    static let otherMedia: List = "gas gaz erdgas aardgas water wasser eau acqua agua"
    /// Not the value of its interval or moment.
    static let derived: List = """
        max* min minim* *maximum* massim* fund yesterday forecast* prognos* previous vorjahr* limit contract* souscrite \
        neutral
        """
    static let value: List =
        "value* *wert *werte valeur* valore valor* *waarde* varde verdi vaerdi volum* state quantit* qty *menge maara maengde kvantum amount"

    // In which direction.
    static let imported: List = """
        import imports imported importad* importat* *bezug* bezogen* afname* offtake levering geleverd delivered soutir* prelev* \
        preliev* drawn purchased bought from_grid uttag uttak forward ae
        """
    static let exported: List = """
        export* return* ret injec* inyec* injekt* *einspeis* eingespeist* *lieferung terug* feed_in feedin fed_in immess* \
        immission* vertid* excedent* received to_grid sold surplus *uberschuss* overskud* overskott* oddan* myynti inmat* innmat* invoed* reverse as_kwh
        """
    static let generated: List = """
        produc* produz* produk* prodott* generat* generac* gerac* *erzeug* opwek* opgewekt pv solar* yield tuotanto \
        ertrag* gesamtertrag tagesertrag batter* autoconsum* self eigen*
        """
    static let consumed: List = """
        consum* consom* conso *verbrauch* *verbruik* *forbruk* *forbrug* *kulutus* usage used anvand* zuzycie spotreba
        """
    static let net: List = "net netto saldo minus"
    static let main: List = "grid mains main netz hauptzahler"
    static let total: List = "total* totaal* gesamt* summe sum somme yhteensa"

    // In which form.
    static let register: List = """
        register *zahlerstand* *meterstand* stand* index indice reading lettura lectura leitura cumul* kumul* acumul* counter \
        lifetime *stallning* *malerstand* lukema
        """
    static let daily: List = "today heute aujourd oggi hoy hoje vandaag idag daily"
    static let mean: List = "mean avg average mittel* *durchschnitt* moyen* media medio gemiddeld* demand lastgang"
    static let instant: List = "instant* momentan* istantane* aktuell* actual actueel currently"

    // Which part.
    static let tariff: List = """
        *tarif* tarief* rate ht nt hp hc hchp hchc peak offpeak off on shoulder day night dag nacht tag natt dal normal normaal \
        piek laag hoog low high jour nuit heures creuse* pleine* punta llano valle vazio ponta cheia* fascia
        """
    static let tariffLetters: Set<String> = ["t", "f", "p"]
    static let phase: Set<String> = ["l", "phase", "fase", "ph", "vl", "ul", "il", "u", "v", "i"]

    // Other columns.
    static let identity: List = """
        id entity meter *meternummer* serial* device sensor name naam channel kanal circuit topic site location building room \
        floor piano unit_id *zahler *zahlernummer* *zahlpunkt* *lokation* mprn mpan nmi ean* pod cups cpe prm pdl contador \
        contatore compteur *malepunkt* *anlaggning* mittauspiste* account *gebaude haus block office
        """
    static let status: List =
        "*status* qualit* kvalitet laatu estado etat stato flag* method* metodo valid* note notes comment*"
    static let unit: List = "unit units uom einheit* unite unita unidad* eenheid enhet enhed yksikko*"
    static let estimated: List = "estim* *geschatzt* ersatzwert* geschat stimat* substitut* beraknad*"

    // Times.
    static let time: List = """
        time* *timestamp* date* *datum* *zeit* *tijd* *tid tidspunkt *aika horodat* heure* hora* hour* ora data fecha dato \
        epoch unix* ts t moment when last_seen
        """
    static let start: List =
        "start* *start begin* *beginn from von ab van vanaf debut inizio desde inicio fra fran alku* od"
    static let end: List =
        "end ending ende *zeitende endzeit* enddat* endtime to bis tot til till until fin fine final hasta fim slut* loppu* eind* do"
    static let bookkeeping: List =
        "updated revis* created modified published registrer* inserted reset max* peak duration dauer duree"
    static let slot: List = """
        hour* hr h he hh hora* ora ore heure* stunde* uur time timme tunti period* interval* quarter* quarto slot settlement
        """
    static let resolution: List = "interval* resolu* auflosung granularit* duration dauer pas pt hourly daily"
    static let zone: List = "zone timezone tz zeitzone fuseau tijdzone"
    static let year: List = "year jahr annee anno ano jaar ar"
    static let month: List = "month monat mois mese mes maand manad"
    static let day: List = "day tag jour giorno dia dag"
}
