using System.Text.Json;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Receipts;
using OpSync.Contracts.Serving;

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

    /// <summary>Writes the logs that match a filter as an array.</summary>
    public async Task WriteAsync(RpcCall call, JsonElement query)
    {
        LogFilter filter = LogFilter.Read(query);
        if (query.ValueKind == JsonValueKind.Object && query.TryGetProperty("blockHash"u8, out JsonElement hash)
            && hash.ValueKind != JsonValueKind.Null)
        {
            await WriteOfBlockAsync(call, hash, filter);
            return;
        }

        (ulong from, ulong to) = await ReadRangeAsync(call, query);
        await WriteAsync(call, filter, from, to);
    }

    private async Task WriteOfBlockAsync(RpcCall call, JsonElement named, LogFilter filter)
    {
        if (!RpcCall.TryReadHash(named, out Hash32 hash))
            throw RpcException.InvalidParameters("blockHash is no 32-byte hash in hex (0x...)");
        (bool isFound, ReceiptsBlockRef place) = await blocks.InspectAsync(call, BlockSelector.Of(hash), BlockLogs.RefOf);
        if (!isFound) throw RpcException.Server("unknown block");
        using IDisposable reading = await logs.EnterAsync(call) ?? throw Busy();
        (Receipt[]?[] receipts, string problem) = await logs.ReadAsync(call.Chain, [place]);
        if (receipts[0] is not { } found) throw NoReceipts(place.Block.Number, problem);
        using IDisposable slot = await blocks.EnterAsync(call);
        call.Result.WriteStartArray();
        foreach (byte[] log in await logs.FindAsync(call.Chain, place.Block, found, filter) ?? [])
            call.Result.WriteRawValue(log, skipInputValidation: true);
        call.Result.WriteEndArray();
    }

    /// <summary>Creates a retryable error for receipts that are currently unavailable.</summary>
    public static RpcException NoReceipts(ulong number, string problem) =>
        new(RpcError.TryAgain($"the receipts of block {number} are not available: {problem}"));

    public static RpcException Busy() => new(RpcError.Busy("receipts are read"));

    private async Task<(ulong From, ulong To)> ReadRangeAsync(RpcCall call, JsonElement query)
    {
        if (await grains.GetReader(call.Chain.ChainId).GetHead() is not { } head)
            throw RpcException.Server("no block of this chain is stored yet");
        ulong latestNumber = (await latest.FindAsync(call.Chain.ChainId) ?? head).Number;
        ulong[] ends = [latestNumber, latestNumber];
        foreach ((int place, string name) in ((int, string)[])[(0, "fromBlock"), (1, "toBlock")])
        {
            if (query.ValueKind != JsonValueKind.Object || !query.TryGetProperty(name, out JsonElement end)
                || end.ValueKind == JsonValueKind.Null) continue;
            (ulong? number, _) = await blocks.ResolveAsync(call, end, name);
            ends[place] = number ?? latestNumber;
        }

        if (ends[0] > ends[1])
            throw RpcException.InvalidParameters("invalid block range params: fromBlock is above toBlock");
        if (ends[1] > head.Number)
            throw RpcException.InvalidParameters($"block range extends beyond current head block {head.Number}");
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
        for (ulong next = Math.Max(from, call.Chain.Spec.Genesis.Number + 1); next <= to;)
        // a genesis block has no transactions
        {
            LogCandidateBlocks candidates = await reader.Find(new LogQuery(next, to, filter.Wanted));
            for (int at = 0; at < candidates.Blocks.Length;)
            {
                ReceiptsBlockRef[] some = [.. candidates.Blocks.Skip(at).Take(BatchSize)];
                using IDisposable reading = await logs.EnterAsync(call) ?? throw Busy();
                (Receipt[]?[] receipts, string problem) = await logs.ReadAsync(call.Chain, some);
                int begun = at;
                for (int i = 0; i < some.Length; i++, at++)
                {
                    ulong number = some[i].Block.Number;
                    if (receipts[i] is not { } found)
                    {
                        if (i > 0 && problem.Length == 0) break;   // the rest did not fit in one response

                        // A later request for the rest may succeed, since clients are rate limited.
                        RpcException error = NoReceipts(number, problem);
                        throw number > from ? LimitExceeded(error.Message, from, number - 1) : error;
                    }

                    using IDisposable slot = await blocks.EnterAsync(call);
                    if (await logs.FindAsync(call.Chain, some[i].Block, found, filter) is not { } matches)
                        throw new RpcException(RpcError.Reorged);
                    count += matches.Count;
                    long bytes = call.Result.BytesCommitted + call.Result.BytesPending
                        + matches.Sum(static m => (long)m.Length + 1);
                    if (number > from && (count > settings.RpcLimits.LogsMax || bytes > call.BytesMax))
                        throw LimitExceeded($"query returned more than {settings.RpcLimits.LogsMax} results", from, number - 1);
                    foreach (byte[] log in matches) call.Result.WriteRawValue(log, skipInputValidation: true);
                }

                call.Caller.Aborted.ThrowIfCancellationRequested();
                ulong done = some[at - begun - 1].Block.Number;
                if (time.GetElapsedTime(started) > timeBudget && done < to)
                    throw LimitExceeded("query timeout exceeded", from, done);
            }

            if (candidates.IsMissing)
                throw RpcException.Server(
                    $"block {candidates.Next} is not stored here, so its logs are not known: post a range that has it");
            next = candidates.Next;
        }

        // If the highest block is unchanged, so are its ancestors.
        if (await FindHashAsync(call, to) != top) throw new RpcException(RpcError.Reorged);
        call.Result.WriteEndArray();
    }

    private async Task<Hash32?> FindHashAsync(RpcCall call, ulong number) =>
        (await grains.GetReader(call.Chain.ChainId).GetRuns(new BlockRange(number, number))).Runs is [var only]
            ? only.LastHash : null;

    private static RpcException LimitExceeded(string what, ulong from, ulong to) =>
        new(new RpcError(-32005, $"{what}. Try with this block range [0x{from:x}, 0x{to:x}]."));
}
