/// What the event loop and the background threads of one storage share.
struct StorageContext: Sendable {
    let configuration: StorageConfiguration
    let damage: DatabaseDamage
    let reserve: DiskReserve
    let notice: DurableNotice
    let health = StorageHealth()
    let counters = StorageCounters()
    let log = StorageLog()
}
