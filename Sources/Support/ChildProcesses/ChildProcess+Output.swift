extension ChildProcess {
  /// Runs a program and collects only its standard output, so that it can talk to the user through
  /// the other streams of `options`. Blocks the thread until the program has exited.
  ///
  /// - Parameter maximumBytes: A program that prints more is killed.
  public static func output(of command: [String], maximumBytes: Int, _ options: Options)
    throws(StartError) -> Result
  {
    let pipe = try Pipe()
    var options = options
    options.output = .descriptor(pipe.writingEnd)
    let process = try start(command, options)
    pipe.closeWritingEnd()
    // A browser or daemon that the program starts may keep the pipe open after it has exited.
    var isRunning = true
    while isRunning, !pipe.isRead {
      Pipe.wait(reading: [pipe], writing: nil, timeoutMilliseconds: 100)
      isRunning = process.isRunning
      pipe.drain(limit: maximumBytes)
      if pipe.bytes.count > maximumBytes { process.killAndWait() }
    }
    return Result(exit: process.wait(), output: pipe.bytes, errors: [])
  }
}
