using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.Primitives;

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

    /// <summary>Returns the error in a JSON-RPC response, or null if there is none.</summary>
    public static CallProblem? FromResponse(JsonElement response)
    {
        JsonElement error = response.Member("error");
        return error.ValueKind is JsonValueKind.Null or JsonValueKind.Undefined ? null : new CallProblem(
            "the endpoint returned an error; see the OpSync log for its message",
            CallFaults.DescriptionOf(error), CallFaults.Classify(error),
            Code: CallFaults.CodeOf(error));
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
}
