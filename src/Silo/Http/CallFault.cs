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
}

/// <summary>Classifies endpoint errors. Providers use many different messages for the same condition.</summary>
internal static class CallFaults
{
    /// <summary>The JSON-RPC error code for "method not found".</summary>
    public const long NoMethod = -32601;

    /// <summary>Maximum number of characters read from an error message.</summary>
    public const int MessageLengthMax = 1_024;

    private static readonly string[] s_notFound =
        ["block not found", "header not found", "unknown block", "pruned history"];

    /// <summary>Error codes for a pruned block (EIP-4444) and for "resource not found" (EIP-1474).</summary>
    private static readonly long[] s_notFoundCodes = [4444, -32001];

    /// <summary>Checked before the rate limit phrases, because "batch limit exceeded" is not a rate limit.</summary>
    private static readonly string[] s_tooMany =
        ["batch", "too large", "response size", "request entity", "too many items", "payload"];

    private static readonly string[] s_limited =
    [
        "rate limit", "ratelimit", "too many requests", "exceeded", "quota", "capacity", "credits", "throttl", "limit reached",
        "usage limit", "limited to", "try again later",
    ];

    /// <summary>Classifies a JSON-RPC error object.</summary>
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

    /// <summary>Classifies an HTTP error status.</summary>
    /// <param name="errorText">The start of the response body.</param>
    /// <param name="hasRetryAfter">True if the response has a Retry-After header.</param>
    public static CallFault Classify(HttpStatusCode status, string errorText, bool hasRetryAfter) => status switch
    {
        HttpStatusCode.TooManyRequests => CallFault.Limited,
        HttpStatusCode.ServiceUnavailable when hasRetryAfter => CallFault.Limited,
        HttpStatusCode.Unauthorized or HttpStatusCode.PaymentRequired or HttpStatusCode.Forbidden =>
            Has(errorText, s_limited) ? CallFault.Limited : CallFault.Refused,
        HttpStatusCode.RequestEntityTooLarge => CallFault.TooMany,
        _ => Has(errorText, s_tooMany) ? CallFault.TooMany : CallFault.Failed,
    };

    /// <summary>Returns the message of an error object, for logging.</summary>
    public static string MessageOf(JsonElement error)
    {
        JsonElement message = error.Member("message");
        string errorText = (message.ValueKind == JsonValueKind.Undefined ? error : message).ToString();
        return errorText.Length > MessageLengthMax ? errorText[..MessageLengthMax] : errorText;
    }

    private static bool Has(string errorText, string[] some) =>
        some.Any(w => errorText.Contains(w, StringComparison.OrdinalIgnoreCase));
}
