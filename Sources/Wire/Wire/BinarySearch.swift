extension RandomAccessCollection where Index == Int {
    /// A binary search for the first element of the suffix for which `isInSuffix` holds; `endIndex` if that is empty.
    @inlinable
    package func startOfSuffix(where isInSuffix: (Element) -> Bool) -> Int {
        var (low, high) = (startIndex, endIndex)
        while low < high {
            let middle = (low + high) / 2
            if isInSuffix(self[middle]) { high = middle } else { low = middle + 1 }
        }
        return low
    }
}
