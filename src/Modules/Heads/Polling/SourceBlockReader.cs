using System.Globalization;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.Following;
using OpSync.Silo.Http;
using OpSync.Sync.Chains;

namespace OpSync.Modules.Heads.Polling;

/// <summary>Requests the hash of a block from a chain's trusted sources.</summary>
internal sealed class SourceBlockReader(JsonRpcClient client, ulong chainId)
{
    private const string BlockMethod = "eth_getBlockByNumber";

    /// <summary>Before Isthmus, an op-node needs the block's state for this method, which only an archive node has.</summary>
    private const string OutputMethod = "optimism_outputAtBlock";

    /// <summary>Timeout for one call. Up to three to a source and two to the history source must fit into 30 s.</summary>
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(5);

    /// <inheritdoc cref="IHeadSourcePoller.FindBlockAsync"/>
    public async Task<SourceBlockResult> FindAsync(
        IReadOnlyList<SourceEndpoint> sources, ulong number, CancellationToken cancellationToken)
    {
        // Query all sources concurrently, so that an unresponsive one delays nothing.
        Task<SourceBlockResult>[] queries = [.. sources.Select(s => QueryAsync(s, number, cancellationToken))];
        List<SourceBlockResult> failures = [];
        await foreach (Task<SourceBlockResult> query in Task.WhenEach(queries).ConfigureAwait(false))
        {
            SourceBlockResult result = await query.ConfigureAwait(false);
            if (result.Block is not null) return result;
            failures.Add(result);
        }

        return new SourceBlockResult(
            null, string.Join("; ", failures.Select(static f => f.Problem)), failures.Exists(static f => f.IsTemporary));
    }

    /// <inheritdoc cref="IHeadSourcePoller.FindTaggedAsync"/>
    public async Task<SourceBlockResult> FindTaggedAsync(SourceEndpoint source, string tag, CancellationToken cancellationToken)
    {
        string call = JsonRpcClient.Write(BlockMethod, $"[\"{tag}\",false]");
        (JsonElement result, CallProblem? problem) = await client.CallAsync(
            source, RequestBody.Of(call), JsonValueKind.Object, CallTimeout, cancellationToken).ConfigureAwait(false);
        if (problem is null && ReadBlock(result, BlockMethod) is { } block) return new SourceBlockResult(block);

        // A client has no such block until its op-node has sent one, which it also reports as an error.
        bool isTemporary = problem?.Fault is not (CallFault.Refused or CallFault.Unsupported);
        return new SourceBlockResult(null, $"{source.DisplayAddress}: {BlockMethod} failed: {Describe(problem)}", isTemporary);
    }

    private async Task<SourceBlockResult> QueryAsync(SourceEndpoint source, ulong number, CancellationToken cancellationToken)
    {
        string height = string.Create(CultureInfo.InvariantCulture, $"\"0x{number:x}\"");
        string? failure = null;
        bool isTemporary = false;
        foreach ((SourceEndpoint target, string method) in ListCalls(source))
        {
            string call = JsonRpcClient.Write(method, method == BlockMethod ? $"[{height},false]" : $"[{height}]");
            (JsonElement result, CallProblem? problem) = await client.CallAsync(
                target, RequestBody.Of(call), JsonValueKind.Object, CallTimeout, cancellationToken).ConfigureAwait(false);
            if (problem is null && ReadBlock(result, method) is { } block && block.Number == number)
                return new SourceBlockResult(block);
            isTemporary |= !IsRejection(problem);
            failure ??= $"{source.DisplayAddress}: {method} failed: {Describe(problem)}";
            if (problem?.Fault is CallFault.Timeout or CallFault.Unreachable or CallFault.Limited) break;
        }

        return new SourceBlockResult(null, failure, isTemporary);
    }

    /// <summary>True if the source has responded that it cannot serve the call.</summary>
    /// <remarks>An op-node whose client lacks the block's state returns an unspecific JSON-RPC error.</remarks>
    private static bool IsRejection(CallProblem? problem) => problem is null
        or { Fault: CallFault.Refused or CallFault.NotFound or CallFault.Unsupported }
        or { Fault: CallFault.Failed, Code: < 0 };

    private IEnumerable<(SourceEndpoint Target, string Method)> ListCalls(SourceEndpoint source)
    {
        if (source.Kind != SourceKind.Execution) yield return (source, OutputMethod);

        // An op-supernode serves each chain under its own path, which the configured URL may lack.
        Uri chainUrl = new(source.Url, string.Create(CultureInfo.InvariantCulture, $"/{chainId}"));
        if (source.Kind == SourceKind.Supernode && chainUrl != source.Url)
            yield return (source with { Url = chainUrl }, OutputMethod);

        // Another OpSync, or a proxy, reports heads like an op-node and also serves blocks.
        yield return (source, BlockMethod);
    }

    private static BlockId? ReadBlock(JsonElement result, string method)
    {
        JsonElement block = method == OutputMethod ? result.Member("blockRef") : result;
        return block.Member("number").Number() is { } number && Hash32.TryParse(block.Member("hash").Text(), out Hash32 hash)
            && hash != default
            ? new BlockId(number, hash)
            : null;
    }

    /// <summary>Omits the remote message, which may repeat a key from the source's URL to a caller.</summary>
    private static string Describe(CallProblem? problem) => problem switch
    {
        null => "the response does not have the requested block",
        { Code: < 0 } => string.Create(CultureInfo.InvariantCulture, $"error {problem.Code}"),
        _ => problem.Text,
    };
}
