import Testing

@testable import CEL

@Suite struct ConversionErrorTests {
  /// Expressions, and the end of the message that kube-apiserver returns for each.
  private static let table: String = """
    url('nonsense') => URL parse error during conversion from string: parse "nonsense": invalid URI for request
    cidr('10.0.0.0/8').containsIP('::ffff:10.1.1.1') => no such overload
    duration(self) => from 'string' to 'google.protobuf.Duration'
    timestamp(self) => from 'string' to 'google.protobuf.Timestamp'
    cidr('x') => no '/'
    cidr('1.2.3/8') => ParseAddr("1.2.3"): IPv4 address too short
    cidr('1.2.3.4/33') => prefix length out of range
    cidr('1.2.3.4/x') => bad bits after slash: "x"
    cidr('1.2.3.4/08') => bad bits after slash: "08"
    cidr('::ffff:1.2.3.4/100') => IPv4-mapped IPv6 address "::ffff:1.2.3.4/100" is not allowed
    cidr('fe80::1%e/64') => IPv6 zones cannot be present in a prefix
    ip('') => unable to parse IP
    ip('1:2') => address string too short
    ip('1::2::3') => multiple :: in address (at ":3")
    ip('12345::') => each group must have 4 or less digits (at "12345::")
    ip('g::') => each colon-separated field must have at least one digit (at "g::")
    ip('1:') => colon must be followed by more characters (at ":")
    ip('%a') => missing IPv6 address
    ip('1:2:3:4:5:6:7:8:9') => trailing garbage after address (at "9")
    ip('1:2:3:4::5:6:7:8') => the :: must expand to at least one field of zeros
    ip('1:2x') => unexpected character, want colon (at "x")
    ip('1:1.2.3.4') => embedded IPv4 address must replace the final 2 fields of the address (at "1.2.3.4")
    ip('x') => unable to parse IP
    ip('::1%') => zone must be a non-empty string
    ip('1.2.3') => IPv4 address too short
    ip('1.2.3.4.5') => IPv4 address too long
    ip('1.2.3.256') => IPv4 field has value >255
    ip('1.02.3.4') => IPv4 field has octet with leading zero
    ip('1..3.4') => IPv4 field must have at least one digit (at ".3.4")
    ip('1.2.3.x') => unexpected character (at "x")
    ip('::ffff:1.2.3.4') => IPv4-mapped IPv6 address "::ffff:1.2.3.4" is not allowed
    ip('fe80::1%eth0') => IP address "fe80::1%eth0" with zone value is not allowed
    semver('') => Version string empty
    semver('1.2.3-01') => Numeric PreRelease version must not contain leading zeroes "01"
    semver('1.2.3-a_b') => Invalid character(s) found in prerelease "a_b"
    semver('1.2.3+') => Build meta data is empty
    semver('1.2.3+a_b') => Invalid character(s) found in build meta data "a_b"
    semver('1..3') => strconv.ParseUint: parsing "": invalid syntax
    semver('1.2.3.4') => Invalid character(s) found in patch number "3.4"
    semver('1') => No Major.Minor.Patch elements found
    semver('1.2') => No Major.Minor.Patch elements found
    semver('v1.2.3') => Invalid character(s) found in major number "v1"
    semver('1.x.3') => Invalid character(s) found in minor number "x"
    semver('1.2.x') => Invalid character(s) found in patch number "x"
    semver('01.2.3') => Major number must not contain leading zeroes "01"
    semver('1.02.3') => Minor number must not contain leading zeroes "02"
    semver('1.2.03') => Patch number must not contain leading zeroes "03"
    semver('1.2.3-') => Prerelease is empty
    url('nonsense') => invalid URI for request
    url('http://a/#%z') => invalid URL escape "%z"
    url('1a:b') => invalid URI for request
    url('') => empty url
    url(':x') => missing protocol scheme
    url('http://a b/') => invalid character " " in host name
    url('http://a:b/') => invalid port ":b" after host
    url('http://a/%zz') => invalid URL escape "%zz"
    url('http://[::1/') => missing ']' in host
    url('http://[::1]x/') => invalid port "x" after host
    url('http://a%zz/') => invalid URL escape "%zz"
    """

  @Test(arguments: table.split(separator: "\n"))
  func messagesEqualThoseOfKubernetes(_ row: Substring) throws {
    let columns = row.split(separator: " => ")
    let error = #expect(throws: CELError.self) { try CELTests.value(String(columns[0])) }
    #expect(error?.message.hasSuffix(columns[1]) == true, "\(error?.message ?? "")")
  }
}
