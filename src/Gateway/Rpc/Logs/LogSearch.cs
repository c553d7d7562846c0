using System.Text.Json;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Receipts;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Problems;

namespace OpSync.Gateway.Rpc.Logs;

/// <summary>Implements <c>eth_getLogs</c>. Header bloom filters select the blocks whose receipts are fetched.</summary>
/// <remarks>
/// <code>
/// heights ──► headers that may match ──► verified receipts ──► matching logs
/// </code>
/// A query that exceeds a limit fails with an error that suggests a smaller range. The messages match those of RPC providers,
/// which clients recognize in order to split their queries.
/// </remarks>
internal sealed class LogSearch(
    IGrainFactory grains, BlockResolver blocks, LatestBlocks latest, BlockLogs logs, GatewaySettings settings, TimeProvider time)
{
    /// <summary>Number of blocks whose receipts are requested together.</summary>
    private const int BatchSize = 64;

    /// <summary>Fraction of the request timeout available for searching. The rest is for sending the results.</summary>
    private const double TimeShare = 0.6;

    private static readonly string[] RangeKeys = ["fromBlock", "toBlock"];

    /// <summary>Writes the logs that match a filter as an array.</summary>
    public async Task WriteAsync(RpcCall call, JsonElement query)
    {
        LogFilter filter = LogFilter.Read(query);
        if (RpcCall.Member(query, "blockHash") is { ValueKind: not JsonValueKind.Undefined } hash)
        {
            if (RangeKeys.Any(key => RpcCall.Member(query, key).ValueKind != JsonValueKind.Undefined))
                throw RpcException.InvalidParameters("blockHash cannot be combined with fromBlock or toBlock");
            await WriteOfBlockAsync(call, hash, filter);
            return;
        }

        (ulong from, ulong to) = await ReadRangeAsync(call, query);
        await WriteAsync(call, filter, from, to);
    }

    private async Task WriteOfBlockAsync(RpcCall call, JsonElement named, LogFilter filter)
    {
        if (!RpcCall.TryReadHash(named, out Hash32 hash))
            throw RpcException.InvalidParameters("blockHash must be a 32-byte hash in hex (0x...)");
        (bool isFound, ReceiptsBlockRef place) = await blocks.InspectAsync(call, BlockSelector.Of(hash), BlockLogs.RefOf);
        if (!isFound) throw RpcException.Server("unknown block" + await blocks.FindStreamHintAsync(call, hash));
        using IDisposable reading = await logs.EnterAsync(call) ?? throw Busy();
        (Receipt[]?[] receipts, RpcError? error) = await logs.ReadAsync(call.Chain, [place]);
        if (receipts[0] is not { } found) throw new RpcException(error!);
        using IDisposable slot = await blocks.EnterAsync(call);
        List<byte[]> matches = await logs.FindAsync(call.Chain, place.Block, found, filter)
            ?? throw new RpcException(RpcError.Reorged);
        call.Result.WriteStartArray();
        foreach (byte[] log in matches) call.Result.WriteRawValue(log, skipInputValidation: true);
        call.Result.WriteEndArray();
    }

    public static RpcException Busy() => new(RpcError.Busy("concurrent receipt reads"));

    private async Task<(ulong From, ulong To)> ReadRangeAsync(RpcCall call, JsonElement query)
    {
        if (await grains.GetReader(call.Chain.ChainId).GetHead() is not { } head)
        {
            bool hasHeight = RpcCall.TryReadQuantity(RpcCall.Member(query, "fromBlock"), out ulong first);
            string hint = hasHeight ? StreamHint.ForMethod(call.Chain, call.Method, first) : "";
            throw new RpcException(RpcError.TryAgain($"no block of this chain is stored yet{hint}"));
        }

        ulong latestNumber = (await latest.FindAsync(call.Chain.ChainId) ?? head).Number;
        ulong[] ends = [latestNumber, latestNumber];
        for (int i = 0; i < ends.Length; i++)
        {
            if (RpcCall.Member(query, RangeKeys[i]) is { ValueKind: not JsonValueKind.Undefined } end)
                ends[i] = (await blocks.ResolveAsync(call, end, RangeKeys[i])).Number ?? latestNumber;
        }

        if (ends[0] > ends[1])
            throw RpcException.InvalidParameters("invalid block range params: fromBlock is above toBlock");
        if (ends[1] > head.Number)
            throw RpcException.InvalidParameters($"block range extends beyond current head block {head.Number}");
        if (ends[0] < call.Chain.Spec.Genesis.Number) throw new RpcException(RpcError.Pruned(ends[0]));
        int rangeMax = settings.RpcLimits.LogBlocksMax;
        return ends[1] - ends[0] < (ulong)rangeMax
            ? (ends[0], ends[1])
            : throw LimitExceeded($"query exceeds max block range {rangeMax}", ends[0], ends[0] + (ulong)rangeMax - 1);
    }

    private async Task WriteAsync(RpcCall call, LogFilter filter, ulong from, ulong to)
    {
        long started = time.GetTimestamp();
        TimeSpan timeBudget = settings.Limits.RequestTimeout * TimeShare;
        IReceiptReaderGrain reader = grains.GetReceipts(call.Chain.ChainId);
        Hash32? top = await FindHashAsync(call, to);
        call.Result.WriteStartArray();
        int count = 0;

        // The genesis block has no transactions, so it need not be stored.
        for (ulong next = Math.Max(from, call.Chain.Spec.Genesis.Number + 1); next <= to;)
        {
            LogCandidateBlocks candidates = await reader.Find(new LogQuery(next, to, filter.Wanted));
            for (int at = 0; at < candidates.Blocks.Length;)
            {
                ReceiptsBlockRef[] some = [.. candidates.Blocks.Skip(at).Take(BatchSize)];
                using IDisposable reading = await logs.EnterAsync(call) ?? throw Busy();
                (Receipt[]?[] receipts, RpcError? error) = await logs.ReadAsync(call.Chain, some);
                int begun = at;
                for (int i = 0; i < some.Length; i++, at++)
                {
                    ulong number = some[i].Block.Number;
                    if (receipts[i] is not { } found)
                    {
                        if (error is null) break;   // the rest did not fit in one response

                        // A later request for the rest may succeed, since clients are rate limited.
                        throw number > from ? PartialResult(error.Message, from, number - 1) : new RpcException(error);
                    }

                    using IDisposable slot = await blocks.EnterAsync(call);
                    if (await logs.FindAsync(call.Chain, some[i].Block, found, filter) is not { } matches)
                        throw new RpcException(RpcError.Reorged);
                    count += matches.Count;
                    long bytes = call.Result.BytesCommitted + call.Result.BytesPending
                        + matches.Sum(static m => (long)m.Length + 1);
                    if (number > from && (count > settings.RpcLimits.LogsMax || bytes > call.BytesMax))
                        throw PartialResult($"query returned more than {settings.RpcLimits.LogsMax} results", from, number - 1);
                    foreach (byte[] log in matches) call.Result.WriteRawValue(log, skipInputValidation: true);
                }

                call.Caller.Aborted.ThrowIfCancellationRequested();
                ulong done = some[at - begun - 1].Block.Number;
                if (time.GetElapsedTime(started) > timeBudget && done < to)
                    throw PartialResult("query timeout exceeded", from, done);
            }

            if (candidates.IsMissing) throw await blocks.NotStoredAsync(call, candidates.Next);
            next = candidates.Next;
        }

        // If the highest block is unchanged, so are its ancestors.
        if (await FindHashAsync(call, to) != top) throw new RpcException(RpcError.Reorged);
        call.Result.WriteEndArray();
    }

    private async Task<Hash32?> FindHashAsync(RpcCall call, ulong number) =>
        await blocks.GetRunsAsync(call, number, number) is [var only] ? only.LastHash : null;

    /// <summary>
    /// Creates the error for a search that completed only part of its range. MUD halves its range only on op-reth's phrase "query
    /// exceeds max results".
    /// </summary>
    private static RpcException PartialResult(string what, ulong from, ulong to) =>
        LimitExceeded(what, from, to, " The query exceeds max results for one request.");

    private static RpcException LimitExceeded(string what, ulong from, ulong to, string suffix = "") =>
        new(new RpcError(-32005, $"{what}. Try with this block range [0x{from:x}, 0x{to:x}].{suffix}"));
}
