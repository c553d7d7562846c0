using System.Globalization;
using System.Net;
using System.Text.Json;
using OpSync.Codec.Json;

namespace OpSync.Silo.Http;

/// <summary>Classification of a failed RPC call.</summary>
internal enum CallFault
{
    /// <summary>The call failed for a reason that does not predict the next call.</summary>
    Failed,

    /// <summary>The endpoint is unreachable, or the connection broke.</summary>
    Unreachable,

    /// <summary>The call timed out.</summary>
    Timeout,

    /// <summary>The endpoint rate-limited the call.</summary>
    Limited,

    /// <summary>The call was not sent: the endpoint is in cooldown, or its rate limit is used up.</summary>
    Spared,

    /// <summary>The batch or its response is too large for the endpoint.</summary>
    TooMany,

    /// <summary>The endpoint denied access.</summary>
    Refused,

    /// <summary>The endpoint does not have the block.</summary>
    NotFound,

    /// <summary>The endpoint does not support the method, or not with these parameters.</summary>
    Unsupported,
}

/// <summary>Classifies endpoint errors. Providers use many different messages for the same condition.</summary>
internal static class CallFaults
{
    /// <summary>The JSON-RPC error code for "method not found".</summary>
    public const long NoMethod = -32601;

    /// <summary>Maximum number of characters read from an error message.</summary>
    public const int MessageLengthMax = 1_024;

    /// <summary>
    /// The first matching rule applies. Codes with one meaning come first. Phrases then refine the codes that providers use for
    /// many conditions.
    /// </summary>
    private static readonly Rule[] Rules =
    [
        new(CallFault.Unsupported, [NoMethod, -32004], []),   // JSON-RPC 2.0; EIP-1474
        new(CallFault.Unsupported, [-32001], ["method"]),   // older versions of proxyd
        new(CallFault.NotFound, [4444, -32001, -32019], []),   // pruned history; EIP-1474; proxyd's "block is out of range"
        new(CallFault.Limited, [429, -32029], []),
        new(CallFault.NotFound, [], ["block not found", "header not found", "unknown block", "pruned history"]),

        // Before the rate limit phrases, because "batch limit exceeded" and "timeout exceeded" are not rate limits.
        new(CallFault.TooMany, [],
        [
            "batch", "too large", "too big", "response size", "request entity", "too many items", "payload",
        ]),
        new(CallFault.Failed, [], ["timeout"]),
        new(CallFault.Limited, [],
        [
            "rate limit", "ratelimit", "too many requests", "exceeded",
            "quota", "capacity", "credits", "throttl", "limit reached",
            "usage limit", "limited to", "try again later",
        ]),
        new(CallFault.Limited, [-32005, -32012], []),   // -32005 is "limit exceeded" in EIP-1474
        new(CallFault.Unsupported, [],
        [
            "method not found", "method not allowed", "method is not", "unknown method", "unsupported method", "no such method",
            "does not exist/is not available", "not supported",
        ]),
        new(CallFault.Unsupported, [-32602], []),   // invalid params: the endpoint has a different method of that name
    ];

    /// <summary>Classifies a JSON-RPC error object.</summary>
    public static CallFault Classify(JsonElement error)
    {
        long code = CodeOf(error);
        string errorText = MessageOf(error);
        return Array.Find(
            Rules, r => (r.Codes is [] || r.Codes.Contains(code)) && (r.Phrases is [] || r.IsMentionedIn(errorText)))?.Fault
            ?? CallFault.Failed;
    }

    /// <summary>The code of an error object, or 0.</summary>
    public static long CodeOf(JsonElement error) =>
        long.TryParse(
            error.Member("code").ToString(), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number)
            ? number : 0;

    /// <summary>Classifies an HTTP error status.</summary>
    /// <param name="errorText">The start of the response body.</param>
    /// <param name="hasRetryAfter">True if the response has a Retry-After header.</param>
    public static CallFault Classify(HttpStatusCode status, string errorText, bool hasRetryAfter) => status switch
    {
        HttpStatusCode.TooManyRequests => CallFault.Limited,
        HttpStatusCode.ServiceUnavailable when hasRetryAfter => CallFault.Limited,
        HttpStatusCode.Unauthorized or HttpStatusCode.PaymentRequired or HttpStatusCode.Forbidden =>
            Mentions(errorText, CallFault.Limited) ? CallFault.Limited : CallFault.Refused,
        HttpStatusCode.RequestEntityTooLarge => CallFault.TooMany,
        _ => Mentions(errorText, CallFault.TooMany) ? CallFault.TooMany : CallFault.Failed,
    };

    /// <summary>Returns the message of an error object.</summary>
    private static string MessageOf(JsonElement error)
    {
        JsonElement message = error.Member("message");
        string errorText = (message.ValueKind == JsonValueKind.Undefined ? error : message).ToString();
        return errorText.Length > MessageLengthMax ? errorText[..MessageLengthMax] : errorText;
    }

    /// <summary>Returns the message of an error object and its cause, which the Engine API puts in the data.</summary>
    public static string DescriptionOf(JsonElement error)
    {
        JsonElement data = error.Member("data");
        string? cause = data.Member("err").Text() ?? data.Text();
        if (string.IsNullOrEmpty(cause) || cause.StartsWith("0x", StringComparison.Ordinal)) return MessageOf(error);
        string description = $"{MessageOf(error)}: {cause}";
        return description.Length > MessageLengthMax ? description[..MessageLengthMax] : description;
    }

    private static bool Mentions(string errorText, CallFault fault) =>
        Array.Exists(Rules, r => r.Fault == fault && r.IsMentionedIn(errorText));

    /// <summary>Matches an error that has one of the codes and one of the phrases. An empty list matches anything.</summary>
    private sealed record Rule(CallFault Fault, long[] Codes, string[] Phrases)
    {
        public bool IsMentionedIn(string errorText) =>
            Phrases.Any(p => errorText.Contains(p, StringComparison.OrdinalIgnoreCase));
    }
}
