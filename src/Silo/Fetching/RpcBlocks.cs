using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Silo.Http;

namespace OpSync.Silo.Fetching;

/// <summary>
/// The response to a JSON-RPC batch. An endpoint may return the parts in any order, omit some, or reject the whole batch.
/// </summary>
internal sealed class RpcBlocks : IDisposable
{
    private static readonly CallProblem MissingResponse = new("the batch response is incomplete");

    private readonly UntrustedJsonDocument? _response;
    private readonly JsonElement[] _parts = [];
    private readonly Uri? _url;

    /// <summary>Creates the result of a batch that failed entirely.</summary>
    /// <param name="count">Number of calls sent.</param>
    public RpcBlocks(CallProblem problem, int count = 0)
    {
        Problem = problem;
        if (problem.Fault == CallFault.Limited) Limited = count;
    }

    /// <summary>Splits a batch response into its parts.</summary>
    /// <param name="response">The response. This object disposes it.</param>
    /// <param name="count">Number of calls sent, with IDs starting at 0.</param>
    /// <param name="elapsed">The response time.</param>
    /// <param name="url">The called URL, which is masked in errors.</param>
    public RpcBlocks(UntrustedJsonDocument response, int count, TimeSpan elapsed, Uri url)
    {
        _url = url;
        _response = response;
        Elapsed = elapsed;
        _parts = new JsonElement[count];
        JsonElement root = response.Root;
        bool isList = root.ValueKind == JsonValueKind.Array;
        CallProblem? first = null;
        bool isAllTooLarge = true;
        foreach (JsonElement part in isList ? root.Items() : [root])
        {
            // Some gateways convert IDs to strings.
            ulong? index = count == 1 ? 0 : part.Member("id").Number();
            if (index < (ulong)count) _parts[index.Value] = part;
            CallProblem? problem = CallProblem.FromResponse(part);
            isAllTooLarge &= problem?.Fault == CallFault.TooMany;
            if (problem is null) continue;
            first ??= problem;
            if (problem.Fault == CallFault.Limited) Limited++;
        }

        // A single response to several calls means that the endpoint did not process the batch. A batch that is too large can
        // also get a list: with one error from geth, or with the same error for each call from proxyd.
        bool isRejected = !isList || (first is not null && isAllTooLarge);
        if (!isRejected || count == 1) return;
        Problem = first?.WithoutPartsOf(url)
            ?? new CallProblem("the endpoint returned a single response to a batch", Fault: CallFault.TooMany);
        if (Limited > 0) Limited = count;
    }

    /// <summary>The problem of a call whose result is null.</summary>
    public static CallProblem NullResult { get; } = new("the block is not available", Fault: CallFault.NotFound);

    /// <summary>The error that failed the whole batch, or null.</summary>
    public CallProblem? Problem { get; }

    /// <summary>Number of calls that were rate-limited.</summary>
    public int Limited { get; }

    /// <summary>The response time.</summary>
    public TimeSpan Elapsed { get; }

    /// <summary>The result of each call; undefined for a call that failed.</summary>
    public IEnumerable<JsonElement> Results => _parts.Select(static p => p.Member("result"));

    /// <summary>Reads a part.</summary>
    /// <param name="block">The block, if there is no problem.</param>
    public CallProblem? Read(int index, out JsonElement block)
    {
        block = _parts[index].Member("result");
        return CallProblem.FromResponse(_parts[index])?.WithoutPartsOf(_url!) ?? block.ValueKind switch
        {
            JsonValueKind.Undefined => MissingResponse,
            JsonValueKind.Null => NullResult,
            _ => null,
        };
    }

    public void Dispose() => _response?.Dispose();
}
