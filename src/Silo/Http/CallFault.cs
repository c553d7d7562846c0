using System.Globalization;
using System.Net;
using System.Text.Json;
using OpSync.Codec.Json;

namespace OpSync.Silo.Http;

/// <summary>What a failed call to an endpoint means.</summary>
internal enum CallFault
{
    /// <summary>The endpoint failed, for a reason that says nothing about the next call.</summary>
    Failed,

    /// <summary>Nobody answers at its address, or the connection breaks.</summary>
    Unreachable,

    /// <summary>It did not answer in time.</summary>
    Timeout,

    /// <summary>It is asked too much.</summary>
    Limited,

    /// <summary>We do not ask it now: it wants to be left alone, or its rate is used up.</summary>
    Spared,

    /// <summary>It does not take so many calls at once, or the answer would be too large.</summary>
    TooMany,

    /// <summary>It does not let us in.</summary>
    Refused,

    /// <summary>It has no such block.</summary>
    NotFound,
}

/// <summary>Reads what an endpoint means by an error. Providers have many words for the same.</summary>
internal static class CallFaults
{
    /// <summary>The code of JSON-RPC for "method not found".</summary>
    public const long NoMethod = -32601;

    /// <summary>Characters of a refusal that are read.</summary>
    public const int MessageLengthMax = 1_024;

    private static readonly string[] s_notFound =
        ["block not found", "header not found", "unknown block", "pruned history"];

    /// <summary>A block that was there once and was pruned (EIP-4444), and a resource that is not there (EIP-1474).</summary>
    private static readonly long[] s_notFoundCodes = [4444, -32001];

    /// <summary>These come before the limits: "batch limit exceeded" is no limit on the rate.</summary>
    private static readonly string[] s_tooMany =
        ["batch", "too large", "response size", "request entity", "too many items", "payload"];

    private static readonly string[] s_limited =
    [
        "rate limit", "ratelimit", "too many requests", "exceeded", "quota", "capacity", "credits", "throttl", "limit reached",
        "usage limit", "limited to", "try again later",
    ];

    /// <summary>The meaning of an error object of JSON-RPC.</summary>
    public static CallFault Classify(JsonElement error)
    {
        long code = CodeOf(error);
        string errorText = MessageOf(error);
        if (s_notFoundCodes.Contains(code) || Has(errorText, s_notFound)) return CallFault.NotFound;
        if (Has(errorText, s_tooMany)) return CallFault.TooMany;
        if (errorText.Contains("timeout", StringComparison.OrdinalIgnoreCase)) return CallFault.Failed;

        // -32005 is "limit exceeded" (EIP-1474). Some providers put an HTTP status or a code of their own there.
        return code is -32005 or -32012 or -32029 or 429 || Has(errorText, s_limited) ? CallFault.Limited : CallFault.Failed;
    }

    /// <summary>The code of an error object, or 0.</summary>
    public static long CodeOf(JsonElement error) =>
        long.TryParse(
            error.Member("code").ToString(), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number)
            ? number : 0;

    /// <summary>The meaning of an HTTP status that is no success.</summary>
    /// <param name="errorText">The beginning of the body.</param>
    /// <param name="hasRetryAfter">True if the answer says when to come back.</param>
    public static CallFault Classify(HttpStatusCode status, string errorText, bool hasRetryAfter) => status switch
    {
        HttpStatusCode.TooManyRequests => CallFault.Limited,
        HttpStatusCode.ServiceUnavailable when hasRetryAfter => CallFault.Limited,
        HttpStatusCode.Unauthorized or HttpStatusCode.PaymentRequired or HttpStatusCode.Forbidden =>
            Has(errorText, s_limited) ? CallFault.Limited : CallFault.Refused,
        HttpStatusCode.RequestEntityTooLarge => CallFault.TooMany,
        _ => Has(errorText, s_tooMany) ? CallFault.TooMany : CallFault.Failed,
    };

    /// <summary>What an error object says, for the log.</summary>
    public static string MessageOf(JsonElement error)
    {
        JsonElement message = error.Member("message");
        string errorText = (message.ValueKind == JsonValueKind.Undefined ? error : message).ToString();
        return errorText.Length > MessageLengthMax ? errorText[..MessageLengthMax] : errorText;
    }

    private static bool Has(string errorText, string[] some) => some.Any(w => errorText.Contains(w, StringComparison.OrdinalIgnoreCase));
}
