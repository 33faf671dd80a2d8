import ApplicationKit

typealias FleetJSON = StoredJSON
