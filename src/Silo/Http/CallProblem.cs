using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Peers;

namespace OpSync.Silo.Http;

/// <summary>Describes a failed RPC call.</summary>
/// <param name="Text">
/// OpSync's own description, for callers. The remote message is not passed on, because an op-node would take a "not found" in it
/// to mean that this chain has no such block.
/// </param>
/// <param name="RemoteMessage">The remote error message, for logging.</param>
/// <param name="Fault">The classification of the failure.</param>
/// <param name="RetryAfter">Delay before retrying; zero if the endpoint specified none.</param>
/// <param name="Code">The JSON-RPC error code or HTTP error status; otherwise 0.</param>
internal sealed record CallProblem(
    string Text, string RemoteMessage = "", CallFault Fault = CallFault.Failed, TimeSpan RetryAfter = default, long Code = 0)
{
    private const int RemoteMessageLengthMax = 200;

    /// <summary>Maximum length of a remote message in a status.</summary>
    private const int QuoteLengthMax = 120;

    /// <summary>Shorter parts of a URL, such as <c>v2</c>, are not masked.</summary>
    private const int UrlPartLengthMin = 6;

    private const string ErrorResponseText = "the endpoint returned an error; see the OpSync log for its message";

    /// <summary>True if the server sent a JSON-RPC error or an HTTP error status.</summary>
    private bool IsErrorResponse => Code != 0 || Text == ErrorResponseText;

    /// <summary>Returns the error in a JSON-RPC response, or null if there is none.</summary>
    public static CallProblem? FromResponse(JsonElement response)
    {
        JsonElement error = response.Member("error");
        return error.ValueKind is JsonValueKind.Null or JsonValueKind.Undefined ? null : new CallProblem(
            ErrorResponseText, CallFaults.DescriptionOf(error), CallFaults.Classify(error), Code: CallFaults.CodeOf(error));
    }

    /// <summary>True if the remote message contains the phrase, ignoring case.</summary>
    public bool Mentions(string phrase) => RemoteMessage.Contains(phrase, StringComparison.OrdinalIgnoreCase);

    /// <summary>The remote message, without secrets, truncated and on one line.</summary>
    public string ShortRemoteMessage
    {
        get
        {
            string text = Redactor.Redact(RemoteMessage);   // first, because part of a secret would not be recognized
            return PlainText.Clean(text[..Math.Min(text.Length, RemoteMessageLengthMax)], ' ').Trim();
        }
    }

    /// <summary>Returns the description and the remote message on one line.</summary>
    public string ForLog() => RemoteMessage.Length == 0 ? Text : $"{Text}: {ShortRemoteMessage}";

    /// <summary>Masks the parts of the called URL's path and query, which may be keys too short for the redactor.</summary>
    public CallProblem WithoutPartsOf(Uri url)
    {
        string message = Redactor.Redact(RemoteMessage);
        foreach (string part in url.PathAndQuery.Split('/', '?', '&', '=').OrderByDescending(static p => p.Length))
        {
            if (part.Length >= UrlPartLengthMin) message = message.Replace(part, Redactor.Mask, StringComparison.Ordinal);
        }

        return message == RemoteMessage ? this : this with { RemoteMessage = message };
    }

    /// <summary>Returns a clause for a status, which quotes the server's message if it sent an error.</summary>
    public string Describe()
    {
        if (!IsErrorResponse) return PlainText.Clean(Text, ' ');
        string text = Text == ErrorResponseText ? $"the endpoint returned error {Code}" : Text;
        string quote = PlainText.ToPrintableAscii(ShortRemoteMessage, QuoteLengthMax).Replace('"', '\'');
        return quote.Length == 0 ? text : $"{text}: \"{quote}\"";
    }

    /// <summary>Classifies the failure for the operator.</summary>
    public SourceError ToSourceError() => new(
        (Fault, Code) switch
        {
            (_, 402) => SourceErrorKind.PaymentRequired,
            (CallFault.Limited or CallFault.Spared, _) => SourceErrorKind.RateLimited,
            (CallFault.Unsupported, _) => SourceErrorKind.Unsupported,
            (CallFault.Unreachable, _) => SourceErrorKind.Unreachable,
            (CallFault.Timeout, _) => SourceErrorKind.Timeout,
            (_, 401 or 403) => SourceErrorKind.AccessDenied,
            (_, >= 500 and < 600) => SourceErrorKind.ServerError,
            (_, (>= 300 and < 400) or 404 or 405) => SourceErrorKind.InvalidResponse,
            _ => IsErrorResponse ? SourceErrorKind.Rejected : SourceErrorKind.InvalidResponse,
        },
        Describe());
}
