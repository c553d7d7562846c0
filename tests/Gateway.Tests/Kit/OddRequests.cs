using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Patterns;

namespace OpSync.Gateway.Tests.Kit;

/// <summary>Builds requests for a route from its OpenAPI description, with the mistakes of users and libraries.</summary>
/// <param name="valid">
/// Valid values by the name of a member or parameter; with a leading '?', only for a URL. Others derive from their schemas.
/// </param>
internal sealed class OddRequests(Uri server, JsonNode document, IReadOnlyDictionary<string, JsonNode> valid, Random random)
{
    /// <summary>None is a URL or a peer's address, so that the service connects only to the test's own socket.</summary>
    private static readonly string[] Texts =
    [
        "", " ", "0", "1", "-1", "+1", "1.5", "1e3", "1,200", "0x", "0x4b0", "2147483647", "2147483648", "9223372036854775806",
        "9223372036854775807", "9223372036854775808", "18446744073709551615", "18446744073709551616", "NaN", "Infinity",
        "null", "undefined", "true", "TRUE", "yes", "latest", "safe", "finalized", "earliest", "2026-01-31", "2026-02-30",
        "0001-01-01T00:00:00+14:00", "9999-12-31T23:59:59.9999999Z", "1h", "99999999999999999999h", "a b", "a,b", "a:b", "a/b",
        ":", "-", ".", "*", "%", "%zz", "\"a\"", "{chain}", "$NAME", "a\\b", "a\tb", "a\nb", "\0", "é", "日本語", "٣",
        "x" + string.Concat(Enumerable.Repeat("🙂", 100)), new('9', 400), "0x" + new string('0', 64), "0X" + new string('F', 64),
    ];

    private static readonly string[] JsonValues =
    [
        "null", "true", "0", "-1", "-0", "1.0", "1.5", "1e400", "1e-400", "2147483647", "-2147483648", "9223372036854775806",
        "9223372036854775807", "18446744073709551615", "18446744073709551616", "[]", "[null]", "[1]", """[""]""", "[[]]",
        "[{}]", "{}", """{"a":null}""", """{"":1}""", "\"\\ud83d\"",
    ];

    private static readonly (string Name, string[] Values)[] Headers =
    [
        ("Content-Type",
        [
            "application/json; charset=\"utf-8\"", "application/json; charset=utf8", "application/json;charset=windows-1252",
            "application/json; charset=utf-7", "application/json; charset=utf-16", "application/json; charset=",
            "application/json; charset=\"\"", "application/json;", "APPLICATION/JSON", "application/json, application/json",
            "application/merge-patch+json; charset=UTF8", "application/x-www-form-urlencoded", "multipart/form-data", "json",
        ]),
        ("Content-Encoding", ["gzip", "identity"]),
        ("Accept", ["*/*;q=x", "application/json;q=0", "text/html, */*; q=.2", "application/json; charset=\"utf8\""]),
        ("Accept-Encoding", ["gzip;q=x", "br, *;q=0"]),
        ("If-None-Match", ["*", "W/\"a\""]),
        ("Range", ["bytes=0-", "bytes=9-1"]),
        ("Idempotency-Key", ["a"]),
        ("Last-Event-ID", ["a-1", "1--1"]),
        ("Origin", ["null", "file://"]),
        ("Upgrade", ["websocket", "h2c"]),
        ("Cookie", ["a"]),
        ("traceparent", ["00-0-0-00"]),
        ("OpSync-Service", ["a"]),
        ("Authorization", ["Bearer", "Bearer a.b.c", "Bearer e30.e30.", "Basic YTpi"]),
    ];

    /// <summary>The chance that each part of the current request is odd.</summary>
    private double _oddShare;

    /// <param name="oddShare">The chance that each part is odd; 0 for a valid request.</param>
    /// <param name="body">The body of a route that has no schema for it, or null.</param>
    /// <returns>The request, and its description for a failure.</returns>
    public (HttpRequestMessage Request, string Text) Create(RouteEndpoint route, string method, double oddShare, string? body)
    {
        _oddShare = oddShare;
        string template = $"/{route.RoutePattern.RawText!.Trim('/')}";
        JsonNode? operation = document["paths"]![template]?[method == "HEAD" ? "get" : method.ToLowerInvariant()];
        Uri url = new($"{server.GetLeftPart(UriPartial.Authority)}{PathOf(route, template)}{QueryOf(operation)}");
        HttpRequestMessage request = new(new HttpMethod(method), url);
        if (operation?["requestBody"]?["content"]?["application/json"]?["schema"] is { } schema) body ??= JsonOf("", schema);
        if (method is "POST" or "PATCH" or "DELETE")
        {
            body = IsOdd() && IsOdd() ? body?[..random.Next(body.Length)] : body;
            request.Content = new ByteArrayContent((IsOdd() ? Encoding.Latin1 : Encoding.UTF8).GetBytes(body ?? ""));
            string type = IsOdd() ? Pick(Headers[0].Values) : "application/json";
            request.Content.Headers.TryAddWithoutValidation("Content-Type", type);
        }

        if (IsOdd()) AddHeader(request);
        return (request, $"{method} {request.RequestUri} {request.Headers}{request.Content?.Headers}{body}");
    }

    /// <summary>Returns any JSON value.</summary>
    public string OddJson() => random.Next(2) == 0 ? Pick(JsonValues) : JsonValue.Create(Pick(Texts)).ToJsonString();

    private string PathOf(RouteEndpoint route, string path)
    {
        foreach (RoutePatternParameterPart parameter in route.RoutePattern.Parameters)
            path = path.Replace($"{{{parameter.Name}}}", TextOf(parameter.Name, null), StringComparison.Ordinal);
        return path;
    }

    private string QueryOf(JsonNode? operation)
    {
        List<string> pairs = [];
        foreach (JsonNode? parameter in operation?["parameters"]?.AsArray() ?? [])
        {
            if ((string?)parameter!["in"] != "query") continue;
            string name = (string)parameter["name"]!;
            if ((bool?)parameter["required"] == true) pairs.Add($"{name}={TextOf(name, parameter["schema"])}");
            if (IsOdd()) pairs.Add($"{name}={Uri.EscapeDataString(Pick(Texts))}");
            else if (IsOdd()) pairs.Add($"{name}={TextOf(name, parameter["schema"])}");
        }

        return pairs is [] ? "" : $"?{string.Join('&', pairs)}";
    }

    private string TextOf(string name, JsonNode? schema)
    {
        JsonNode? usual = schema?["enum"]?[0] ?? valid.GetValueOrDefault($"?{name}") ?? valid.GetValueOrDefault(name);
        return Uri.EscapeDataString(IsOdd() ? Pick(Texts) : usual?.ToString() ?? "1");
    }

    private string JsonOf(string name, JsonNode schema)
    {
        if (schema is not JsonObject || (IsOdd() && (name.Length > 0 || IsOdd()))) return OddJson();
        if ((string?)schema["$ref"] is { } reference)
            return JsonOf(name, document["components"]!["schemas"]![reference.Split('/')[^1]]!);
        if (schema["oneOf"] is JsonArray choices) return JsonOf(name, choices.First(static c => $"{c!["type"]}" != "null")!);
        if (schema["properties"] is JsonObject members) return ObjectOf(members, schema["required"]?.AsArray() ?? []);
        if (schema["items"] is { } items) return $"[{JsonOf(name, items)}]";
        if ((valid.GetValueOrDefault(name) ?? schema["enum"]?.AsArray()[^1]) is { } value) return value.ToJsonString();
        string type = $"{(schema["type"] is JsonArray types ? types.First(static t => $"{t}" != "null") : schema["type"])}";
        return type switch { "integer" or "number" => "1", "boolean" => "false", "object" => "{}", _ => "\"a\"" };
    }

    private string ObjectOf(JsonObject members, JsonArray required)
    {
        IEnumerable<string> pairs = members
            .Where(m => required.Any(r => $"{r}" == m.Key) || valid.ContainsKey(m.Key) ? !(IsOdd() && IsOdd()) : IsOdd())
            .Select(m => $"\"{m.Key}\":{JsonOf(m.Key, m.Value!)}");
        return $"{{{string.Join(',', pairs)}}}";
    }

    private void AddHeader(HttpRequestMessage request)
    {
        (string name, string[] values) = Pick(Headers);
        string[] printable = [.. Texts.Where(static t => t.All(static c => c is >= ' ' and <= '~'))];
        string value = Pick(random.Next(2) == 0 ? values : printable);
        if (!request.Headers.TryAddWithoutValidation(name, value)) request.Content?.Headers.TryAddWithoutValidation(name, value);
    }

    private bool IsOdd() => random.NextDouble() < _oddShare;

    private T Pick<T>(T[] values) => values[random.Next(values.Length)];
}
