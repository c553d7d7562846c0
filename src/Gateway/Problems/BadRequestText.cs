using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http;
using OpSync.Gateway.Endpoints;

namespace OpSync.Gateway.Problems;

/// <summary>Describes invalid requests in API terms, because ASP.NET Core's messages mention internal types.</summary>
internal static partial class BadRequestText
{
    private const int LengthMax = 200;

    /// <summary>Valid values of the query parameters that ASP.NET Core parses. A test checks that the list is complete.</summary>
    private static readonly (string Name, string Allowed, Func<string, bool> Takes)[] Parameters =
    [
        ("limit", Paging.LimitAllowed, static t => int.TryParse(t, CultureInfo.InvariantCulture, out _)),
        ("follow", "false", static t => bool.TryParse(t, out _)),
        ("force", "true or false", static t => bool.TryParse(t, out _)),
        ("own", "true or false", static t => bool.TryParse(t, out _)),
        ("fleetOnly", "true or false", static t => bool.TryParse(t, out _)),
        ("failOpen", "true or false", static t => bool.TryParse(t, out _)),
        ("hours", MonitoringEndpoints.HoursAllowed, static t => int.TryParse(t, CultureInfo.InvariantCulture, out _)),
        ("maxLag", "a number of seconds", static t => double.TryParse(t, CultureInfo.InvariantCulture, out _)),
        ("maxBehind", "a number of blocks", static t => long.TryParse(t, CultureInfo.InvariantCulture, out _)),
        ("seconds", "a whole number, 1 or more", static t => int.TryParse(t, CultureInfo.InvariantCulture, out _)),
    ];

    [GeneratedRegex("^Required parameter \"[^\"]*?(\\w+)\" was not provided")]
    private static partial Regex Missing();

    [GeneratedRegex("^Failed to bind parameter \"[^\"]*?(\\w+)\" from \"(.*)\"", RegexOptions.Singleline)]
    private static partial Regex Unreadable();

    /// <summary>Returns a one-sentence error without internal details.</summary>
    public static string Of(HttpRequest request, BadHttpRequestException e) =>
        Short(e.InnerException is JsonException json ? OfBody(json) : OfQuery(request) ?? OfParameter(e.Message));

    /// <summary>
    /// Describes an invalid query parameter, or returns null. ASP.NET Core gives no details for optional parameters.
    /// </summary>
    public static string? OfQuery(HttpRequest request)
    {
        foreach ((string name, string allowed, Func<string, bool> takes) in Parameters)
        {
            if (request.Query[name].ToString() is { Length: > 0 } text && !takes(text))
                return Short($"{name} must be {allowed}, not '{CallerText.Short(text)}'.");
        }

        return null;
    }

    private static string OfBody(JsonException e)
    {
        string text = e.Message;
        string location = e.Path is { Length: > 1 } path ? $" at {path}" : "";
        if (text.Contains("could not be mapped", StringComparison.Ordinal))
            return $"The body has an unknown field{location}{Quoted(text)}.";
        int missing = text.IndexOf("including: ", StringComparison.Ordinal);
        if (missing >= 0)
        {
            return $"The body is missing required fields{location}: "
                + $"{text[(missing + "including: ".Length)..].Split(". ")[0].TrimEnd('.')}.";
        }

        if (text.Contains("could not be converted", StringComparison.Ordinal))
            return $"The body has a value of the wrong type or out of range{location}.";
        if (text.StartsWith("Duplicate", StringComparison.Ordinal))
            return $"The body has a duplicate field{location}{Quoted(text)}.";
        if (text.Contains("allow null values", StringComparison.Ordinal))
            return $"The body has null{location}, which must have a value.";
        int end = text.IndexOf(" Path: ", StringComparison.Ordinal);
        return $"The body is invalid{location}: {(end < 0 ? text : text[..end])}";
    }

    private static string Quoted(string text) => text.Split('\'') is [_, var name, ..] ? $": '{name}'" : "";

    private static string OfParameter(string text)
    {
        if (text.StartsWith("Implicit body", StringComparison.Ordinal)) return "The body is missing.";
        if (Missing().Match(text) is { Success: true } missing)
        {
            return missing.Groups[1].Value == "body"
                ? "The body is missing."
                : $"The parameter '{missing.Groups[1].Value}' is missing.";
        }

        return Unreadable().Match(text) is { Success: true } unreadable
            ? $"The parameter '{unreadable.Groups[1].Value}' cannot be '{unreadable.Groups[2].Value}'."
            : text;
    }

    private static string Short(string text)
    {
        int line = text.IndexOf('\n', StringComparison.Ordinal);
        if (line >= 0) text = text[..line];
        return text.Length <= LengthMax ? text : text[..LengthMax];
    }
}
