/// A value with the revision at which it was written, in decimal, where its writer left a place for it.
enum RevisionStamp {
  /// - Parameter offset: within the value, or at its end.
  static func insert(
    _ revision: Revision, into value: UnsafeRawBufferPointer, at offset: Int
  ) -> [UInt8] {
    let digits = digitCount(revision)
    return [UInt8](unsafeUninitializedCapacity: value.count + digits) { buffer, count in
      let stamped = UnsafeMutableRawBufferPointer(buffer)
      stamped.copyMemory(from: UnsafeRawBufferPointer(rebasing: value[..<offset]))
      var rest = revision
      for place in (offset..<(offset + digits)).reversed() {
        stamped[place] = UInt8(ascii: "0") + UInt8(rest % 10)
        rest /= 10
      }
      UnsafeMutableRawBufferPointer(rebasing: stamped[(offset + digits)...])
        .copyMemory(from: UnsafeRawBufferPointer(rebasing: value[offset...]))
      count = value.count + digits
    }
  }

  private static func digitCount(_ revision: Revision) -> Int {
    var count = 1
    var rest = revision / 10
    while rest > 0 {
      count += 1
      rest /= 10
    }
    return count
  }
}
