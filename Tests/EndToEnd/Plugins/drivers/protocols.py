"""gRPC methods whose messages are dictionaries, with the types from tools/plugins."""

import subprocess
import sys

import grpc
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory


def compile_protocols(sources, shared):
    subprocess.run(
        [sys.executable, "-m", "grpc_tools.protoc", f"-I{sources}", f"-o{shared}/protocols"]
        + [str(path) for path in sources.glob("*.proto")],
        check=True,
    )


class Protocol:
    """One service. Its messages are named METHODRequest and METHODResponse, or as in `names`."""

    def __init__(self, shared, file, service, names=None):
        pool = descriptor_pool.DescriptorPool()
        for proto in descriptor_pb2.FileDescriptorSet.FromString((shared / "protocols").read_bytes()).file:
            pool.Add(proto)
        self.service, self._names = service, names or {}
        self._types = pool.FindFileByName(file).message_types_by_name

    def _codecs(self, method, index):
        name = self._names.get(method, (method + "Request", method + "Response"))[index]
        kind = message_factory.GetMessageClass(self._types[name])

        def encode(value):
            return json_format.ParseDict(value, kind()).SerializeToString()

        def decode(data):
            return json_format.MessageToDict(kind.FromString(data), preserving_proto_field_name=True)

        return encode, decode

    def handler(self, method, function, streams=False):
        make = grpc.unary_stream_rpc_method_handler if streams else grpc.unary_unary_rpc_method_handler
        handler = make(function, self._codecs(method, 0)[1], self._codecs(method, 1)[0])
        return grpc.method_handlers_generic_handler(self.service, {method: handler})

    def call(self, socket, method, request, timeout=None):
        options = [("grpc.default_authority", "localhost"), ("grpc.use_local_subchannel_pool", 1)]
        with grpc.insecure_channel(f"unix://{socket}", options) as channel:
            return channel.unary_unary(
                f"/{self.service}/{method}", self._codecs(method, 0)[0], self._codecs(method, 1)[1]
            )(request, timeout=timeout)
