extension Double {
    /// The value rounded to watt-hours or watts. Adding zero turns a negative zero into zero.
    var thousandths: Double { (self * 1_000).rounded() / 1_000 + 0 }
}
