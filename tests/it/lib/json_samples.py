"""JSON schemas from real generators, and random schemas and values."""
import functools

from json_schema import DRAFTS

# Schemas in the style of each generator, a good value, and bad changes of it.
GENERATED = {
    "pydantic 1": ({
        "title": "M", "type": "object", "required": ["pair"],
        "properties": {
            "pair": {"type": "array", "minItems": 2, "maxItems": 2,
                     "items": [{"type": "integer"}, {"type": "string"}]},
            "wait": {"type": "number", "format": "time-delta"},
            "color": {"default": "red",
                      "allOf": [{"$ref": "#/definitions/Color"}]}},
        "definitions": {"Color": {"enum": ["red"], "type": "string"}}},
        {"pair": [1, "a"], "wait": 1.5, "color": "red"},
        [{"pair": ["a", 1]}, {"color": "blue"}]),
    "pydantic 2": ({
        "properties": {
            "price": {"anyOf": [{"type": "number"}, {
                "type": "string",
                "pattern": r"^(?!^[-+.]*$)[+-]?0*(?=[\d.]{1,5}$)\d*\.?\d*$"}]},
            "pet": {"discriminator": {"propertyName": "kind"},
                    "oneOf": [{"$ref": "#/$defs/Cat"}]},
            "raw": {"type": "string", "contentMediaType": "application/json",
                    "contentSchema": {}}},
        "$defs": {"Cat": {"properties": {"kind": {"const": "cat"}}}}},
        {"price": "1.50", "pet": {"kind": "cat"}, "raw": "{}"},
        [{"price": "+."}, {"price": "123456"}, {"pet": {"kind": "dog"}}]),
    "zod 3": ({
        "$schema": DRAFTS["draft7"], "$ref": "#/definitions/M",
        "definitions": {"M": {"additionalProperties": False, "properties": {
            "a": {"type": "string", "contentEncoding": "base64"},
            "b": {"$ref": "#/definitions/M/properties/a", "description": "b"},
            "c": {"anyOf": [{"not": {}}, {"type": "null"}]}}}}},
        {"a": "YQ==", "b": "", "c": None}, [{"b": 1}, {"c": 1}, {"d": 1}]),
    "zod 4": ({
        "$schema": DRAFTS["draft2020-12"], "properties": {
            "mail": {"format": "email",
                     "pattern": r"^(?!\.)(?!.*\.\.)[\w.]+@[a-z.]+$"},
            "mood": {"format": "emoji", "pattern":
                     r"^[\p{Extended_Pictographic}\p{Emoji_Component}"
                     r"\p{Regional_Indicator}]+$"},
            "tags": {"propertyNames": {"minLength": 2},
                     "additionalProperties": {"type": "number"}}}},
        {"mail": "a.b@c.example", "mood": "😀", "tags": {"ab": 1}},
        [{"mail": "a..b@c.example"}, {"mood": "a"}, {"tags": {"a": 1}}]),
    "CloudEvents": ({
        "$schema": DRAFTS["draft7"], "required": ["source"], "properties": {
            "source": {"$ref": "#/definitions/source", "examples": ["/a"]},
            "time": {"type": ["string", "null"], "format": "date-time"}},
        "definitions": {"source": {"format": "uri-reference", "minLength": 1}}},
        {"source": "/shop", "time": None}, [{"source": ""}, {"time": "now"}]),
}
NAMES = ["a", "b", "ab", "é"]
NUMBERS = [0, 1, 1.0, 2, -3, 2.5, 6, 2**53 + 1, 2**64 - 1, 2**64 + 1, -2**63]
PATTERNS = ["^a", "b$", "^(?!ab)", "a(?=b)", "(?<!a)b", "^.$", "^[^a]*$"]
TYPES = ["array", "boolean", "integer", "null", "number", "object", "string"]


def random_value(luck, depth=2):
    kind = luck.randrange(5 if depth else 3)
    if kind < 3:
        return luck.choice((NUMBERS, ["", *NAMES], [None, True, False])[kind])
    items = [random_value(luck, depth - 1) for _ in range(luck.randrange(4))]
    return items if kind == 3 else {luck.choice(NAMES): it for it in items}


def random_schema(luck, depth, is_inside=False):
    """is_inside: it applies to a field or item, so it may refer to the root."""
    if luck.random() < 0.1:
        return luck.random() < 0.7
    same = functools.partial(random_schema, luck, depth - 1, is_inside)
    inner = functools.partial(random_schema, luck, depth - 1, True)

    def names():
        return luck.sample(NAMES, luck.randrange(3))

    makers = {
        "type": lambda: luck.sample(TYPES, luck.randint(1, 4)),
        "const": lambda: random_value(luck, 1),
        "enum": lambda: [random_value(luck, 1) for _ in range(5)],
        "minimum maximum exclusiveMinimum exclusiveMaximum":
            lambda: luck.choice(NUMBERS),
        "multipleOf": lambda: luck.choice([1, 2, 3, 2**64 - 1]),
        "minLength maxLength minItems maxItems minProperties maxProperties "
        "minContains maxContains": lambda: luck.randrange(3),
        "pattern": lambda: luck.choice(PATTERNS),
        "uniqueItems": lambda: luck.random() < 0.8,
        "required": names,
        "dependentRequired": lambda: {name: names() for name in names()},
    }
    if is_inside:
        makers["$ref"] = lambda: "#"
    if depth:
        makers |= {
            "not if then else": same,
            "allOf anyOf oneOf": lambda: [same(), same()],
            "items contains additionalProperties propertyNames": inner,
            "prefixItems": lambda: [inner(), inner()],
            "properties": lambda: {name: inner() for name in names()},
            "patternProperties": lambda: {luck.choice(PATTERNS): inner()},
            "dependentSchemas": lambda: {name: same() for name in names()},
        }
    keywords = [(name, make) for some, make in makers.items()
                for name in some.split()]
    return {name: make()
            for name, make in luck.sample(keywords, luck.randint(1, 4))}
