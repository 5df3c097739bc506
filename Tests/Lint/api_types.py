"""Turns the schemas of openapi.yaml into TypeScript's namespace API, against which the page is checked."""

import json

import yaml

PLAIN = {"string": "string", "integer": "number", "number": "number", "boolean": "boolean", "null": "null"}


def type_of(schema):
    if "$ref" in schema:
        return schema["$ref"].rsplit("/", 1)[1]
    if "enum" in schema:
        return " | ".join(map(json.dumps, schema["enum"]))
    if "anyOf" in schema:
        return " | ".join(map(type_of, schema["anyOf"]))
    if "properties" in schema:
        marks = {name: "" if name in schema["required"] else "?" for name in schema["properties"]}
        return "{ " + " ".join(f"{name}{marks[name]}: {type_of(member)};" for name, member in schema["properties"].items()) + " }"
    if schema["type"] == "object":
        return f"Record<string, {type_of(schema['additionalProperties'])}>"
    if schema["type"] == "array":
        return f"Array<{type_of(schema['items'])}>"
    return " | ".join(PLAIN[name] for name in ([schema["type"]] if isinstance(schema["type"], str) else schema["type"]))


def declarations(description):
    """Returns the text of a file .d.ts for the text of openapi.yaml."""
    schemas = yaml.safe_load(description)["components"]["schemas"]
    return "declare namespace API {\n" + "".join(f"  type {name} = {type_of(schema)};\n" for name, schema in schemas.items()) + "}\n"
