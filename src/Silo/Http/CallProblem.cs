using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.Primitives;

namespace OpSync.Silo.Http;

/// <summary>Why an endpoint gave nothing.</summary>
/// <param name="Text">In our words, for callers. What others say could be taken for our own answer: a "not found" among their
/// words would tell an op-node that this chain has no such block.</param>
/// <param name="RemoteMessage">What others say, for the log.</param>
/// <param name="Fault">What follows from it.</param>
/// <param name="RetryAfter">When to ask again; zero if the endpoint does not say.</param>
/// <param name="Code">The code of a JSON-RPC error, or the status of an HTTP answer that is no success; else 0.</param>
internal sealed record CallProblem(
    string Text, string RemoteMessage = "", CallFault Fault = CallFault.Failed, TimeSpan RetryAfter = default, long Code = 0)
{
    private const int RemoteMessageLengthMax = 200;

    /// <summary>What the error in an answer of JSON-RPC says; null if it has none.</summary>
    public static CallProblem? FromResponse(JsonElement response)
    {
        JsonElement error = response.Member("error");
        return error.ValueKind is JsonValueKind.Null or JsonValueKind.Undefined ? null : new CallProblem(
            "it answers with an error; the log has its words", CallFaults.MessageOf(error), CallFaults.Classify(error),
            Code: CallFaults.CodeOf(error));
    }

    /// <summary>True if others say this, in small or capital letters.</summary>
    public bool Mentions(string phrase) => RemoteMessage.Contains(phrase, StringComparison.OrdinalIgnoreCase);

    /// <summary>What others say, short and in one line.</summary>
    public string ShortRemoteMessage =>
        PlainText.Clean(RemoteMessage.Length > RemoteMessageLengthMax ? RemoteMessage[..RemoteMessageLengthMax] : RemoteMessage, ' ').Trim();

    /// <summary>Both, in one line.</summary>
    public string ForLog() => RemoteMessage.Length == 0 ? Text : $"{Text}: {ShortRemoteMessage}";
}
