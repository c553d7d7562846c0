using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace OpSync.Gateway.Tests.Kit;

/// <summary>Validates JSON against the schemas of an OpenAPI document. A member that a schema omits is an error.</summary>
internal sealed class OpenApiValidator(JsonNode document)
{
    private const string ReferencePrefix = "#/components/schemas/";

    /// <summary>Returns the media type object of a route's successful GET.</summary>
    public JsonNode ContentOf(string route, string mediaType) =>
        document["paths"]![route]!["get"]!["responses"]!["200"]!["content"]![mediaType]!;

    public IEnumerable<string> FindErrors(JsonNode schema, JsonNode? value, string path = "$")
    {
        if ((string?)schema["$ref"] is { } reference)
            return FindErrors(document["components"]!["schemas"]![reference[ReferencePrefix.Length..]]!, value, path);
        if (schema["oneOf"] is JsonArray choices)
        {
            string[][] errors = [.. choices.Select(choice => FindErrors(choice!, value, path).ToArray())];
            int matches = errors.Count(static e => e.Length == 0);
            return matches == 1 ? [] : [$"{path} matches {matches} schemas.", .. errors.SelectMany(static e => e)];
        }

        string[] types = schema["type"] is JsonArray many ? [.. many.Select(static t => $"{t}")] : [$"{schema["type"]}"];
        if (!types.Contains(TypeOf(value))) return [$"{path} is {TypeOf(value)}, not {string.Join(" or ", types)}."];
        if (schema["enum"] is JsonArray allowed && !allowed.Any(a => JsonNode.DeepEquals(a, value)))
            return [$"{path} has the undocumented value {value}."];
        return value switch
        {
            JsonObject members => FindMemberErrors(schema, members, path),
            JsonArray items => items.SelectMany(item => FindErrors(schema["items"]!, item, $"{path}[]")),
            not null when (string?)schema["pattern"] is { } pattern && !Regex.IsMatch($"{value}", pattern) =>
                [$"{path} does not match {pattern}."],
            _ => [],
        };
    }

    private IEnumerable<string> FindMemberErrors(JsonNode schema, JsonObject members, string path)
    {
        foreach (JsonNode? required in schema["required"]?.AsArray() ?? [])
        {
            if (!members.ContainsKey($"{required}")) yield return $"{path}.{required} is missing.";
        }

        foreach ((string name, JsonNode? member) in members)
        {
            IEnumerable<string> errors = schema["properties"]?[name] is { } declared
                ? FindErrors(declared, member, $"{path}.{name}")
                : [$"{path}.{name} is not documented."];
            foreach (string error in errors) yield return error;
        }
    }

    private static string TypeOf(JsonNode? value) => value?.GetValueKind() switch
    {
        null => "null",
        JsonValueKind.Number => "integer",
        JsonValueKind.True or JsonValueKind.False => "boolean",
        { } kind => kind.ToString().ToLowerInvariant(),
    };
}
