import ChildProcesses
import JSONDocument
import KubernetesCore
import LogTools
import TestSupport
import Testing
import UserText
import YAMLDocument

/// Gives each writer syntax characters beside marks that join them into one `Character`, and reads
/// the result back with a parser that is not the writer's own.
struct EscapingTests {
  private static let alphabet: [Unicode.Scalar] = Array(
    "'\"\\&<>%?#:;$`- a\u{301}\u{301}\u{200D}\u{FE0F}\u{600}\u{338}".unicodeScalars)
  private static let texts: [String] = {
    var random = SplitMix64(seed: 1)
    return (0..<500).map { _ in
      String(
        String.UnicodeScalarView((0...random.next(below: 6)).map { _ in random.pick(alphabet) }))
    }
  }()

  enum Syntax: CaseIterable {
    case shell, html, markup, header, uriPath, systemd, goString, terminal

    func write(_ text: String) -> String {
      switch self {
      case .shell: ShellWord.quoted(text)
      case .html: Escaping.html.apply(to: text)
      case .markup: Escaping.markup.apply(to: text)
      case .header: "\"" + Escaping.doubleQuote.apply(to: text) + "\""
      case .uriPath: Escaping.uriPath.apply(to: text)
      case .systemd: Escaping.systemd.apply(to: text)
      case .goString: GoFormat.quoted(text)
      case .terminal: TerminalText.escaped(JSONValue.string(text).text)
      }
    }

    /// A Python expression that reads `t`.
    var reader: String {
      switch self {
      case .shell: "'|'.join(shlex.split(t, comments=True))"
      case .html: #"xml.fromstring(f'<a b="{t}" c=\'{t}\'/>').get('b')"#
      case .markup: "xml.fromstring(f'<a>{t}</a>').text"
      case .header, .terminal: "json.loads(t)"
      case .uriPath: "url.unquote(url.urlsplit(f'file:/x{t}x').path)[2:-1]"
      case .systemd: "t % ()"
      case .goString: "ast.literal_eval(t)"
      }
    }
  }

  @Test(arguments: Syntax.allCases) func textStaysText(in syntax: Syntax) throws {
    let script = """
      import ast, json, shlex, sys, urllib.parse as url, xml.etree.ElementTree as xml
      print(json.dumps([\(syntax.reader) for t in json.load(sys.stdin.buffer)]))
      """
    let written = JSONValue.array(Self.texts.map { .string(syntax.write($0)) })
    let result = try ChildProcess.run(
      ["python3", "-c", script], input: written.serialized(),
      timeoutMilliseconds: Int64(Wait.limitSeconds * 1_000))
    try #require(result.exit.status == 0, "\(result.errorText)")
    #expect(
      try JSONValue(parsing: result.outputText).serialized()
        == JSONValue.array(Self.texts.map(JSONValue.string)).serialized())
  }

  @Test func textStaysTextInYAML() throws {
    for text in Self.texts {
      let value: JSONValue = [
        "a": .string(text), "b": [.object(JSONObject([(text, .string(text + "\n" + text))]))],
      ]
      let documents: [(JSONValue, String)] = [
        (value, YAMLText.render(value)),
        (["a": .string(text)], "a: '" + Escaping.yamlQuote.apply(to: text) + "'"),
      ]
      for (expected, document) in documents {
        #expect(
          (try? YAMLReader.read(document.utf8, checksSpacing: false).value)?.serialized()
            == expected.serialized(),
          "\(document.debugDescription)")
      }
    }
  }
}
