import Testing
import UserText

struct ShellWordTests {
  @Test(arguments: [
    ("services/shop/web", "services/shop/web"), ("a:b/c.d", "a:b/c.d"), ("", "''"),
    ("shop readers", "'shop readers'"), ("$(id);", "'$(id);'"), ("it's", #"'it'\''s'"#),
  ])
  func onlyWhatAShellWouldChangeIsQuoted(text: String, word: String) {
    #expect(ShellWord.quoted(text) == word)
  }
}
