"""Compiles .proto files to the descriptors that clients register."""
import base64
import pathlib

from google.protobuf.descriptor_pb2 import FileDescriptorSet
from grpc_tools import protoc

TOOLS = pathlib.Path(protoc.__file__).parent
PROTO3 = 'syntax = "proto3"; '


def compile_file(folder, text, *flags, name="default"):
    """Returns protoc's descriptor of a text. Later texts can import it."""
    source, out = folder / name, folder / "out"
    source.parent.mkdir(parents=True, exist_ok=True)
    source.write_text(text)
    assert protoc.main([
        "protoc", f"-I{folder}", f"-I{TOOLS}/_proto", f"-I{TOOLS.parent}",
        f"-o{out}", *flags, str(source)]) == 0, text
    return FileDescriptorSet.FromString(out.read_bytes()).file[0]


def encoded(file):
    return base64.b64encode(file.SerializeToString()).decode()
