extension Int {
  /// A count of the API, which has 32 bits. What others wrote beyond that is cut off, so that counts
  /// can be added up without care.
  init(count: Int64) { self = Int(Swift.min(Swift.max(count, 0), Int64(Int32.max))) }

  /// A count out of an annotation; nil for text that is no number.
  init?(countIn text: String) {
    guard let number = Int64(text) else { return nil }
    self.init(count: number)
  }
}

extension Int64 {
  /// The number after the greatest of some revisions. The last one there can be has no next.
  static func revision(after others: some Sequence<Int64>) -> Int64 {
    Swift.min(Swift.max(0, others.max() ?? 0), .max - 1) + 1
  }
}
