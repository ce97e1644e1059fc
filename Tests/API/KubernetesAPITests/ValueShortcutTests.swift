import Testing

@testable import KubernetesCore

/// The fast paths for common values must agree with the general rules.
@Suite struct ValueShortcutTests {
  @Test(arguments: [0, 3, 9]) func plainQuantitiesKeepTheParsedText(places: Int) {
    let numbers = ["", "0", "01", "1", "8", "128", "1000", "1024", "1500", "999992", "1048576"]
    for number in numbers {
      for suffix in ["", "m", "k", "K", "M", "G", "Ki", "Mi", "Gi", "ki", "mi", "i", ".5", "e3"] {
        let text = number + suffix
        #expect(
          Quantity.canonicalText(of: text, places: places)
            == Quantity.parsedCanonicalText(of: text, places: places), "\(text)")
      }
    }
  }

  @Test(arguments: ["/a", "a/", "a/b/c", "A/b", "a./b", "a/-b", "a/b_", "a_b/c", "a/\u{E9}"])
  func malformedPrefixedNamesAreRejected(name: String) {
    #expect(!NameRules.qualifiedName(name).isEmpty)
  }

  @Test(arguments: [(253, 63, true), (254, 63, false), (253, 64, false)])
  func prefixedNamesHaveLengthLimits(prefix: Int, name: Int, isValid: Bool) {
    let text = String(repeating: "a", count: prefix) + "/" + String(repeating: "B", count: name)
    #expect(NameRules.qualifiedName(text).isEmpty == isValid)
  }
}
