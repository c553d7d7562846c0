using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Silo.Http;

namespace OpSync.Silo.Fetching;

/// <summary>The answer to a call for several blocks. An endpoint may give the parts in any order, leave some out, or refuse all
/// at once.</summary>
internal sealed class RpcBlocks : IDisposable
{
    private static readonly CallProblem s_missingResponse = new("it left out a part of its answer");

    private readonly UntrustedJsonDocument? _response;
    private readonly JsonElement[] _parts = [];

    /// <summary>There is no answer.</summary>
    /// <param name="count">Calls that were made.</param>
    public RpcBlocks(CallProblem problem, int count = 0)
    {
        Problem = problem;
        if (problem.Fault == CallFault.Limited) Limited = count;
    }

    /// <summary>Takes an answer apart.</summary>
    /// <param name="response">The answer, disposed here.</param>
    /// <param name="count">Calls that were made, with the ids from 0 on.</param>
    /// <param name="elapsed">How long it took.</param>
    public RpcBlocks(UntrustedJsonDocument response, int count, TimeSpan elapsed)
    {
        _response = response;
        Elapsed = elapsed;
        _parts = new JsonElement[count];
        JsonElement root = response.Root;
        bool isList = root.ValueKind == JsonValueKind.Array;
        CallProblem? first = null;
        foreach (JsonElement part in isList ? root.Items() : [root])
        {
            // Some gateways make a text of each id.
            ulong? index = count == 1 ? 0 : part.Member("id").Number();
            if (index < (ulong)count) _parts[index.Value] = part;
            if (CallProblem.FromResponse(part) is not { } problem) continue;
            first ??= problem;
            if (problem.Fault == CallFault.Limited) Limited++;
        }

        // One error for all: the endpoint did not take the calls apart.
        if (isList || count == 1) return;
        Problem = first ?? new CallProblem("it gave one answer to several calls", Fault: CallFault.TooMany);
        if (Limited > 0) Limited = count;
    }

    /// <summary>Why there is no answer at all, or null.</summary>
    public CallProblem? Problem { get; }

    /// <summary>Calls that were refused for the endpoint's rate.</summary>
    public int Limited { get; }

    /// <summary>How long the answer took.</summary>
    public TimeSpan Elapsed { get; }

    /// <summary>Reads a part.</summary>
    /// <param name="block">The block, if there is no problem.</param>
    public CallProblem? Read(int index, out JsonElement block)
    {
        block = _parts[index].Member("result");
        return CallProblem.FromResponse(_parts[index]) ?? block.ValueKind switch
        {
            JsonValueKind.Undefined => s_missingResponse,
            JsonValueKind.Null => new CallProblem("it has no such block", Fault: CallFault.NotFound),
            _ => null,
        };
    }

    public void Dispose() => _response?.Dispose();
}
