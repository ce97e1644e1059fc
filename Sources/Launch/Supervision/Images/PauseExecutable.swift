import CPause

/// The program of the pause image: the machine code of `CPause` in a static ELF executable.
enum PauseExecutable {
  #if arch(arm64)
    private static let machine: UInt16 = 183  // EM_AARCH64
  #else
    private static let machine: UInt16 = 62  // EM_X86_64
  #endif
  private static let loadAddress: UInt64 = 0x40_0000
  /// The ELF header (64 bytes) and two program headers (56 bytes each) precede the code.
  private static let codeOffset: UInt64 = 64 + 2 * 56

  static var bytes: [UInt8] {
    let code = taffrail_pause_code()
    let size = codeOffset + UInt64(code.count)
    var file: [UInt8] = [0x7F] + Array("ELF".utf8)
    func append<Number: FixedWidthInteger>(_: Number.Type, _ numbers: Number...) {
      for number in numbers { withUnsafeBytes(of: number.littleEndian) { file += $0 } }
    }
    append(UInt8.self, 2, 1, 1, 0)  // 64-bit, little-endian, version, System V ABI.
    append(UInt64.self, 0)  // Padding.
    append(UInt16.self, 2, machine)  // ET_EXEC.
    append(UInt32.self, 1)  // Version.
    append(UInt64.self, loadAddress + codeOffset, 64, 0)  // Entry, program and section headers.
    append(UInt32.self, 0)  // Flags.
    append(UInt16.self, 64, 56, 2, 0, 0, 0)  // Header sizes and counts.

    append(UInt32.self, 1, 0b101)  // PT_LOAD, readable and executable: the whole file.
    append(UInt64.self, 0, loadAddress, loadAddress, size, size, 0x1_0000)
    append(UInt32.self, 0x6474_E551, 0b110)  // PT_GNU_STACK, not executable.
    append(UInt64.self, 0, 0, 0, 0, 0, 16)
    return file + UnsafeBufferPointer(start: code.start, count: code.count)
  }
}
