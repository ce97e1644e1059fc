import Testing

@testable import Kubelet

struct EnvironmentFileTests {
  static let text = """
    # A comment.

      FIRST='one'
    EMPTY= # nothing
    QUOTED='a "b" $C \\ # d' # the end
    LINES='1
    # 2
    '
    LAST=''
    FIRST='two'
    broken
    """

  @Test(arguments: [
    ("FIRST", "one"), ("EMPTY", ""), ("QUOTED", #"a "b" $C \ # d"#), ("LINES", "1\n# 2\n"),
    ("LAST", ""),
  ])
  func findsValues(key: String, value: String) throws {
    for text in [Self.text, Self.text.replacing("\n", with: "\r\n")] {
      #expect(try EnvironmentFile.value(of: key, in: text) == value)
    }
  }

  @Test func namesTheLineThatItCantRead() {
    #expect(throws: EnvironmentFile.Malformed(line: 11)) {
      try EnvironmentFile.value(of: "NONE", in: Self.text)
    }
  }

  @Test(arguments: [
    "A=1", "A=\"1\"", "A= '1'", "A ='1'", "='1'", "A='1", "A='1'x", "A='1'#x", "A='1' x", "A=",
  ])
  func takesNothingElse(text: String) {
    #expect(throws: EnvironmentFile.Malformed(line: 1)) {
      try EnvironmentFile.value(of: "A", in: text)
    }
  }

  @Test func aFileMayEndAnywhere() throws {
    for text in ["", "\n", "# A='1'", "B='1'", "B='1' # x"] {
      #expect(try EnvironmentFile.value(of: "A", in: text) == nil)
    }
  }
}
