using System.Globalization;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.Primitives;
using OpSync.Silo.Http;
using OpSync.Sync.Heads;

namespace OpSync.Silo.Heads;

/// <summary>Requests the proof of finality from one trusted source. A failure only leaves a report without a proof.</summary>
/// <param name="l1">The L1 endpoint that must have the record's L1 block; null to trust the source.</param>
internal sealed class SafeHeadReader(JsonRpcClient client, TimeProvider time, Uri? l1)
{
    private const string Method = "optimism_safeHeadAtL1Block";

    /// <summary>
    /// Interval for requesting the same height again. The source may have restarted with a database, or another node may respond
    /// behind its URL.
    /// </summary>
    private static readonly TimeSpan RepeatPeriod = TimeSpan.FromSeconds(30);

    private (ulong Height, long At)? _requested;
    private SafeHeadRecord? _record;
    private BlockId? _verifiedL1Block;

    /// <summary>The default is shorter than a poll interval, because the source's heads wait for these calls.</summary>
    public TimeSpan CallTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>True if the last response was the error of an op-node that runs without <c>--safedb.path</c>.</summary>
    public bool LacksDatabase { get; private set; }

    /// <summary>Returns the source's record at a finalized L1 height; null if it serves no valid one.</summary>
    public async Task<SafeHeadRecord?> ReadAsync(SourceEndpoint source, ulong height, CancellationToken cancellationToken)
    {
        if (_requested is { } last && last.Height == height && time.GetElapsedTime(last.At) < RepeatPeriod) return _record;
        _requested = (height, time.GetTimestamp());
        _record = null;
        (JsonElement result, CallProblem? problem) =
            await CallAsync(source, Method, $"[{Quantity(height)}]", cancellationToken).ConfigureAwait(false);
        LacksDatabase = problem?.Mentions("safe head database not enabled") == true;
        if (SafeHeadRecord.Read(result, height) is not { } record) return null;
        if (await IsOnL1Async(record.L1Block, cancellationToken).ConfigureAwait(false)) _record = record;
        return _record;
    }

    /// <summary>A node behind a shared URL that has not noticed an L1 reorg still serves the records of the old branch.</summary>
    private async Task<bool> IsOnL1Async(BlockId block, CancellationToken cancellationToken)
    {
        if (l1 is null || block == _verifiedL1Block) return true;
        SourceEndpoint endpoint = new(l1, SourceKind.Execution, []);
        (JsonElement result, CallProblem? problem) = await CallAsync(
            endpoint, "eth_getBlockByNumber", $"[{Quantity(block.Number)},false]", cancellationToken).ConfigureAwait(false);
        if (problem is not null || !HexJson.TryReadBlockId(result, out BlockId canonical) || canonical != block) return false;
        _verifiedL1Block = block;
        return true;
    }

    private Task<(JsonElement Result, CallProblem? Problem)> CallAsync(
        SourceEndpoint endpoint, string method, string parameters, CancellationToken cancellationToken) => client.CallAsync(
            endpoint, RequestBody.Of(JsonRpcClient.Write(method, parameters)), JsonValueKind.Object, CallTimeout,
            cancellationToken);

    private static string Quantity(ulong number) => string.Create(CultureInfo.InvariantCulture, $"\"0x{number:x}\"");
}
