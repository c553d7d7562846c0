using System.Globalization;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.SourceReports;
using OpSync.Silo.Http;
using OpSync.Sync.Chains;

namespace OpSync.Modules.Heads.Polling;

/// <summary>Requests the proof of finality from one trusted source. A failed call leaves the previous proof in place.</summary>
/// <param name="l1">The L1 endpoint that must have the record's L1 block; null to trust the source.</param>
internal sealed class SafeHeadReader(JsonRpcClient client, TimeProvider time, Uri? l1)
{
    private const string Method = "optimism_safeHeadAtL1Block";

    /// <summary>
    /// Interval for requesting the same height again. The source may have restarted with a database, or another node may respond
    /// behind its URL. It is also the timeout of a request.
    /// </summary>
    private static readonly TimeSpan RepeatPeriod = TimeSpan.FromSeconds(30);

    /// <summary>An old proof stays true, but the status must show when a source has stopped serving new ones.</summary>
    private static readonly TimeSpan ProofLifetime = TimeSpan.FromMinutes(5);

    private (ulong Height, long At)? _requested;
    private (SafeHeadRecord Record, long At)? _proof;
    private bool _isSlow;

    /// <summary>The response to the last request, until it is read.</summary>
    private Task<(JsonElement Result, CallProblem? Problem)>? _response;

    /// <summary>A record that waits for the L1 endpoint's block at its height.</summary>
    private (SafeHeadRecord Record, Task<(JsonElement Result, CallProblem? Problem)> Response)? _check;

    /// <summary>
    /// How long one call of <see cref="ReadAsync"/> waits. A slower request continues, and a later call reads its response. The
    /// default is shorter than a poll interval, because the source's heads wait too.
    /// </summary>
    public TimeSpan CallTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>Why the last request gave no proof; null if it gave one, or if the source serves no record.</summary>
    public string? Problem { get; private set; }

    /// <summary>True if the source runs an op-node without <c>--safedb.path</c>, by its last conclusive response.</summary>
    public bool LacksDatabase { get; private set; }

    /// <summary>The L1 block of the last record that the L1 endpoint contradicted; or null.</summary>
    public BlockId? NonCanonicalL1Block { get; private set; }

    /// <summary>Returns the source's latest valid record at or below a finalized L1 height; or null.</summary>
    public async Task<SafeHeadRecord?> ReadAsync(SourceEndpoint source, ulong height, CancellationToken cancellationToken)
    {
        await CompleteCheckAsync().ConfigureAwait(false);
        bool isDue = _requested is not { } last || last.Height != height || time.GetElapsedTime(last.At) >= RepeatPeriod;
        if (isDue && _response is null && _check is null)
            await RequestAsync(source, height, cancellationToken).ConfigureAwait(false);
        if (await CompleteRequestAsync().ConfigureAwait(false) is { } record) OnRecord(record, cancellationToken);

        if (_proof is not { } proof || time.GetElapsedTime(proof.At) >= ProofLifetime) return null;
        return proof.Record.L1Block.Number <= height ? proof.Record : null;
    }

    private async Task RequestAsync(SourceEndpoint source, ulong height, CancellationToken cancellationToken)
    {
        if (_requested is null) Problem = $"the source has not responded to {Method} yet";
        _requested = (height, time.GetTimestamp());
        RequestBody request = RequestBody.Of(JsonRpcClient.Write(Method, $"[{Quantity(height)}]"));
        _response = client.CallAsync(source, request, JsonValueKind.Object, RepeatPeriod, cancellationToken);

        // Without gossip, each wait for a slow source would delay new blocks.
        if (_isSlow) return;

        Task wait = _response.WaitAsync(CallTimeout, time, cancellationToken);
        await wait.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _isSlow = !_response.IsCompleted;
        cancellationToken.ThrowIfCancellationRequested();
    }

    /// <summary>Returns the record of a request that has just ended; or null.</summary>
    private async Task<SafeHeadRecord?> CompleteRequestAsync()
    {
        if (_response is not { IsCompleted: true } response) return null;
        _response = null;
        (JsonElement result, CallProblem? problem) = await response.ConfigureAwait(false);
        if (problem is null or { Code: CallFaults.NoMethod } || problem.Mentions("not found")) LacksDatabase = false;
        else if (problem.Mentions("safe head database not enabled")) LacksDatabase = true;
        if (SafeHeadRecord.Read(result, _requested!.Value.Height) is { } record) return record;

        Problem = problem is { Fault: CallFault.Timeout or CallFault.Unreachable or CallFault.Limited }
            ? $"{Method} failed ({problem.Text}). Check the source's load and its proxy"
            : null;
        return null;
    }

    private void OnRecord(SafeHeadRecord record, CancellationToken cancellationToken)
    {
        if (l1 is null || record.L1Block == _proof?.Record.L1Block)
        {
            Accept(record);
            return;
        }

        // The L1 endpoint is not awaited, so that it cannot delay the source's heads.
        Problem = "chains[].l1 has not returned its L1 block yet";
        SourceEndpoint endpoint = new(l1, SourceKind.Execution, []);
        string arguments = $"[{Quantity(record.L1Block.Number)},false]";
        _check = (record, client.CallAsync(endpoint, "eth_getBlockByNumber", arguments, JsonValueKind.Object, cancellationToken));
    }

    /// <summary>A node behind a shared URL that has not noticed an L1 reorg still serves the records of the old branch.</summary>
    private async Task CompleteCheckAsync()
    {
        if (_check is not { Response.IsCompleted: true } check) return;
        _check = null;
        (JsonElement result, CallProblem? problem) = await check.Response.ConfigureAwait(false);
        if (problem is not null || !HexJson.TryReadBlockId(result, out BlockId canonical))
        {
            Problem = $"chains[].l1 failed to return its L1 block ({problem?.Text ?? "invalid response"}). Check that endpoint";
        }
        else if (canonical != check.Record.L1Block)
        {
            NonCanonicalL1Block = check.Record.L1Block;
            Problem = "chains[].l1 has another L1 block at its height. Check that endpoint, and the source's own L1 endpoint";
        }
        else
        {
            Accept(check.Record);
        }
    }

    private void Accept(SafeHeadRecord record)
    {
        _proof = (record, time.GetTimestamp());
        Problem = null;
    }

    private static string Quantity(ulong number) => string.Create(CultureInfo.InvariantCulture, $"\"0x{number:x}\"");
}
