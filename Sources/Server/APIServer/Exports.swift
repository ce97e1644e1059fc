// The server's interface is in terms of the registry's types.
@_exported import APIRegistry
