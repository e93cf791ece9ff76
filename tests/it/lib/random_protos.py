"""Random .proto files that protoc accepts."""
import itertools
import random

from formats import KEYS

DEFAULTS = {
    "double": ["1e-7", "-inf", "nan", ".1", "0x10", "0.30000000000000004"],
    "float": ["0.1", "16777217", "-0.0", "1.E+20", "010", "inf"],
    "int32": ["-2147483648", "0x7f"], "sint32": ["017"], "sfixed32": ["-0"],
    "int64": ["-0x8000000000000000"], "sint64": ["9"], "sfixed64": ["-10"],
    "uint32": ["4294967295"], "fixed32": ["0"], "bool": ["true", "false"],
    "uint64": ["18446744073709551615"], "fixed64": ["0xFFFFFFFFFFFFFFF0"],
    "string": ['""', r'"é\n\"//"' + r"'\u20ac\ud83d\ude00%s'"],
    "bytes": [r'"\0\xff\1011\\\a?"', '"é\'"'],
}
FILE_OPTIONS = ['java_package = "a.b"', "optimize_for = CODE_SIZE",
                "java_multiple_files = false", "go_package = 'x/y;z'"]
SPACES = [" "] * 12 + ["\n", "\r\n\t", "/*{\n'*/", '//"}\n']


class RandomProto:
    """Its `text` is the file of one seed."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.numbers = itertools.count(1)
        self.is_proto3 = seed % 2 == 0
        package = f"p{seed}.q"
        types = ["Top", "q.Top", f". {package} . Top",
                 "google.protobuf.Timestamp"]
        words = f"""syntax = "proto{2 + self.is_proto3}" ; package {package} ;
            import {self.maybe("public")} "google/protobuf/timestamp.proto" ;
            option {self.random.choice(FILE_OPTIONS)} ; ;
            {self.enum("Kind")}
            message Top {self.body([*types, "Kind"], 0)}
            message Next {self.body(types, 1)}
            service S {{ rpc Get ( {self.maybe("stream")} Top )
              returns ( {self.maybe("stream")} q.Next )
              {self.maybe("{ option idempotency_level = IDEMPOTENT ; }")} ;
            }}""".split()
        self.text = "".join(word + self.random.choice(SPACES) for word in words)

    def maybe(self, text):
        return self.random.choice(["", text])

    def enum(self, name):
        n = next(self.numbers)
        return f"""enum {name} {{ A{n} = 0 ; B{n} = - {n} [ deprecated = true ];
            {self.maybe(f"option allow_alias = true ; C{n} = 0 ;")}
            {self.maybe("reserved 1 , 5 to max ; reserved 'X' ;")} }}"""

    def field(self, types, depth, label, first=0):
        n = first + next(self.numbers)
        kind = self.random.choice(self.random.choice([types, [*DEFAULTS]]))
        if not self.is_proto3 and self.random.random() < 0.15:
            return f"{label} group G{n} = {n} {self.body(types, depth + 1)}"
        options = ["deprecated = false"]
        if not first:
            options.append(f'json_name = "aB{n}"')
        if label == "repeated" and "int" in kind:
            options.append("packed = true")
        if label != "repeated" and kind in DEFAULTS and not self.is_proto3:
            options.append(f"default = {self.random.choice(DEFAULTS[kind])}")
        name = self.random.choice(["a_b", "_c", "D__e_", "message"])
        return (f"{label} {kind} {name}{n} = {n} "
                f"{self.maybe('[ ' + ' , '.join(options) + ' ]')} ;")

    def statement(self, types, depth):
        n, choice = next(self.numbers), self.random.choice
        match self.random.randrange(10):
            case 0:
                return f"map < {choice(KEYS)} , {choice(types)} > m_{n} = {n} ;"
            case 1:
                types.append(f"M{n}")
                return f"message M{n} {self.body(types, depth + 1)}"
            case 2:
                types.append(f"E{n}")
                return self.enum(f"E{n}")
            case 3:
                return (f"oneof o{n} {{ {self.field(types, depth, '')} "
                        f"{self.field(types, depth, '')} }}")
            case 4:
                return f'reserved {n} ; reserved "r{n}" , "s{n}" ;'
            case 5 if not self.is_proto3:
                field = self.field(types, depth, "optional", 20000)
                return f"extend Top {{ {field} }}"
        return self.field(types, depth, choice(
            ["optional", "repeated", "" if self.is_proto3 else "required"]))

    def body(self, outer_types, depth):
        types = list(outer_types)
        parts = [self.statement(types, depth) for _ in range(12 - 4 * depth)]
        parts.append(self.maybe("message Kind { }"))  # hides the outer one
        parts.append("" if self.is_proto3 else "extensions 20000 to max ;")
        self.random.shuffle(parts)
        return "{ " + " ".join(parts) + " }"
