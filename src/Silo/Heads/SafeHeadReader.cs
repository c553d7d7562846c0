using System.Globalization;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.Primitives;
using OpSync.Silo.Http;
using OpSync.Sync.Heads;

namespace OpSync.Silo.Heads;

/// <summary>Requests the proof of finality from one trusted source. A failed call leaves the previous proof in place.</summary>
/// <param name="l1">The L1 endpoint that must have the record's L1 block; null to trust the source.</param>
internal sealed class SafeHeadReader(JsonRpcClient client, TimeProvider time, Uri? l1)
{
    private const string Method = "optimism_safeHeadAtL1Block";

    /// <summary>
    /// Interval for requesting the same height again. The source may have restarted with a database, or another node may respond
    /// behind its URL.
    /// </summary>
    private static readonly TimeSpan RepeatPeriod = TimeSpan.FromSeconds(30);

    /// <summary>An old proof stays true, but the status must show when a source has stopped serving new ones.</summary>
    private static readonly TimeSpan ProofLifetime = TimeSpan.FromMinutes(5);

    private (ulong Height, long At)? _requested;
    private (SafeHeadRecord Record, long At)? _proof;

    /// <summary>A record that waits for the L1 endpoint's block at its height.</summary>
    private (SafeHeadRecord Record, Task<BlockId?> Canonical)? _check;

    /// <summary>The default is shorter than a poll interval, because the source's heads wait for this call.</summary>
    public TimeSpan CallTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>True if the source runs an op-node without <c>--safedb.path</c>, by its last conclusive response.</summary>
    public bool LacksDatabase { get; private set; }

    /// <summary>The L1 block of the last record that the L1 endpoint contradicted; or null.</summary>
    public BlockId? NonCanonicalL1Block { get; private set; }

    /// <summary>Returns the source's latest valid record at or below a finalized L1 height; or null.</summary>
    public async Task<SafeHeadRecord?> ReadAsync(SourceEndpoint source, ulong height, CancellationToken cancellationToken)
    {
        await CompleteCheckAsync().ConfigureAwait(false);
        bool isDue = _requested is not { } last || last.Height != height || time.GetElapsedTime(last.At) >= RepeatPeriod;
        if (isDue && _check is null && await RequestAsync(source, height, cancellationToken).ConfigureAwait(false) is { } record)
        {
            // The L1 endpoint is not awaited, so that it cannot delay the source's heads.
            if (l1 is null || record.L1Block == _proof?.Record.L1Block) _proof = (record, time.GetTimestamp());
            else _check = (record, ReadL1BlockAsync(l1, record.L1Block.Number, cancellationToken));
        }

        if (_proof is not { } proof || time.GetElapsedTime(proof.At) >= ProofLifetime) return null;
        return proof.Record.L1Block.Number <= height ? proof.Record : null;
    }

    private async Task<SafeHeadRecord?> RequestAsync(SourceEndpoint source, ulong height, CancellationToken cancellationToken)
    {
        _requested = (height, time.GetTimestamp());
        RequestBody request = RequestBody.Of(JsonRpcClient.Write(Method, $"[{Quantity(height)}]"));
        (JsonElement result, CallProblem? problem) =
            await client.CallAsync(source, request, JsonValueKind.Object, CallTimeout, cancellationToken).ConfigureAwait(false);
        if (problem is null or { Code: CallFaults.NoMethod } || problem.Mentions("not found")) LacksDatabase = false;
        else if (problem.Mentions("safe head database not enabled")) LacksDatabase = true;
        return SafeHeadRecord.Read(result, height);
    }

    /// <summary>A node behind a shared URL that has not noticed an L1 reorg still serves the records of the old branch.</summary>
    private async Task CompleteCheckAsync()
    {
        if (_check is not { Canonical.IsCompleted: true } check) return;
        _check = null;
        if (await check.Canonical.ConfigureAwait(false) is not { } canonical) return;
        if (canonical == check.Record.L1Block) _proof = (check.Record, time.GetTimestamp());
        else NonCanonicalL1Block = check.Record.L1Block;
    }

    /// <summary>Returns null if the call fails, or the endpoint does not have that height yet.</summary>
    private async Task<BlockId?> ReadL1BlockAsync(Uri url, ulong number, CancellationToken cancellationToken)
    {
        (JsonElement result, CallProblem? problem) = await client.CallAsync(
            new SourceEndpoint(url, SourceKind.Execution, []), "eth_getBlockByNumber", $"[{Quantity(number)},false]",
            JsonValueKind.Object, cancellationToken).ConfigureAwait(false);
        return problem is null && HexJson.TryReadBlockId(result, out BlockId block) ? block : null;
    }

    private static string Quantity(ulong number) => string.Create(CultureInfo.InvariantCulture, $"\"0x{number:x}\"");
}
