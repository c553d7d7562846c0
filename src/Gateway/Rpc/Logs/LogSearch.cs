using System.Text.Json;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Contracts.Asking;
using OpSync.Contracts.Serving;

namespace OpSync.Gateway.Rpc.Logs;

/// <summary>Answers <c>eth_getLogs</c>: the filters in the headers of stored blocks say whose receipts are wanted.</summary>
/// <remarks>
/// <code>
/// heights ──► headers that may have such logs ──► their receipts, proven ──► logs that do pass
/// </code>
/// What is too much ends in an error that names a range that is not: programs know these texts of providers, and split their
/// queries.
/// </remarks>
internal sealed class LogSearch(
    IGrainFactory grains, NamedBlocks blocks, LatestBlocks latest, BlockLogs logs, GatewaySettings settings, TimeProvider time)
{
    /// <summary>Blocks whose receipts are asked for at once.</summary>
    private const int AtOnce = 64;

    /// <summary>Part of the time of a request that a search may take: what is found has to be sent, too.</summary>
    private const double TimeShare = 0.6;

    /// <summary>Writes the logs that pass a filter, as one array.</summary>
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
        (bool isFound, ReceiptsPlace place) = await blocks.LookAsync(call, BlockName.Of(hash), BlockLogs.PlaceOf);
        if (!isFound) throw RpcException.Server("unknown block");
        using IDisposable reading = await logs.EnterAsync(call) ?? throw Busy();
        (Receipt[]?[] receipts, string problem) = await logs.ReadAsync(call.Chain, [place]);
        if (receipts[0] is not { } found) throw NoReceipts(place.Block.Number, problem);
        using IDisposable turn = await blocks.EnterAsync(call);
        call.Result.WriteStartArray();
        foreach (byte[] log in await logs.FindAsync(call.Chain, place.Block, found, filter) ?? [])
            call.Result.WriteRawValue(log, skipInputValidation: true);
        call.Result.WriteEndArray();
    }

    /// <summary>Why receipts are not there. They may be in a moment: clients repeat such a call.</summary>
    public static RpcException NoReceipts(ulong number, string problem) =>
        new(RpcError.NotNow($"the receipts of block {number} are not available: {problem}"));

    public static RpcException Busy() => new(RpcError.Busy("receipts are read"));

    private async Task<(ulong From, ulong To)> ReadRangeAsync(RpcCall call, JsonElement query)
    {
        if (await grains.GetReader(call.Chain.ChainId).GetHead() is not { } head)
            throw RpcException.Server("no block of this chain is stored yet");
        ulong usual = (await latest.FindAsync(call.Chain.ChainId) ?? head).Number;
        ulong[] ends = [usual, usual];
        foreach ((int place, string name) in ((int, string)[])[(0, "fromBlock"), (1, "toBlock")])
        {
            if (query.ValueKind != JsonValueKind.Object || !query.TryGetProperty(name, out JsonElement end)
                || end.ValueKind == JsonValueKind.Null) continue;
            (ulong? number, _) = await blocks.ResolveAsync(call, end, name);
            ends[place] = number ?? usual;
        }

        if (ends[0] > ends[1])
            throw RpcException.InvalidParameters("invalid block range params: fromBlock is above toBlock");
        if (ends[1] > head.Number)
            throw RpcException.InvalidParameters($"block range extends beyond current head block {head.Number}");
        int most = settings.RpcLimits.LogBlocksMax;
        return ends[1] - ends[0] < (ulong)most
            ? (ends[0], ends[1])
            : throw TooMuch($"query exceeds max block range {most}", ends[0], ends[0] + (ulong)most - 1);
    }

    private async Task WriteAsync(RpcCall call, LogFilter filter, ulong from, ulong to)
    {
        long started = time.GetTimestamp();
        TimeSpan patience = settings.Limits.RequestTimeout * TimeShare;
        IReceiptReaderGrain reader = grains.GetReceipts(call.Chain.ChainId);
        Hash32? top = await FindHashAsync(call, to);
        call.Result.WriteStartArray();
        int count = 0;
        for (ulong next = Math.Max(from, call.Chain.Spec.Genesis.Number + 1); next <= to;)
        // a genesis block has no transactions
        {
            LogPlaces places = await reader.Find(new LogQuery(next, to, filter.Wanted));
            for (int at = 0; at < places.Blocks.Length;)
            {
                ReceiptsPlace[] some = [.. places.Blocks.Skip(at).Take(AtOnce)];
                using IDisposable reading = await logs.EnterAsync(call) ?? throw Busy();
                (Receipt[]?[] receipts, string problem) = await logs.ReadAsync(call.Chain, some);
                int begun = at;
                for (int i = 0; i < some.Length; i++, at++)
                {
                    ulong number = some[i].Block.Number;
                    if (receipts[i] is not { } found)
                    {
                        if (i > 0 && problem.Length == 0) break;   // one answer had no room for all

                        // Who asks for the rest later may get it: clients grant so much in a second.
                        RpcException error = NoReceipts(number, problem);
                        throw number > from ? TooMuch(error.Message, from, number - 1) : error;
                    }

                    using IDisposable turn = await blocks.EnterAsync(call);
                    if (await logs.FindAsync(call.Chain, some[i].Block, found, filter) is not { } matches)
                        throw new RpcException(RpcError.Moved);
                    count += matches.Count;
                    long bytes = call.Result.BytesCommitted + call.Result.BytesPending
                        + matches.Sum(static m => (long)m.Length + 1);
                    if (number > from && (count > settings.RpcLimits.LogsMax || bytes > call.BytesMax))
                        throw TooMuch($"query returned more than {settings.RpcLimits.LogsMax} results", from, number - 1);
                    foreach (byte[] log in matches) call.Result.WriteRawValue(log, skipInputValidation: true);
                }

                call.Caller.Aborted.ThrowIfCancellationRequested();
                ulong done = some[at - begun - 1].Block.Number;
                if (time.GetElapsedTime(started) > patience && done < to) throw TooMuch("query timeout exceeded", from, done);
            }

            if (places.IsMissing)
                throw RpcException.Server(
                    $"block {places.Next} is not stored here, so its logs are not known: post a range that has it");
            next = places.Next;
        }

        // If the highest block is still the same, so are those that it links to.
        if (await FindHashAsync(call, to) != top) throw new RpcException(RpcError.Moved);
        call.Result.WriteEndArray();
    }

    private async Task<Hash32?> FindHashAsync(RpcCall call, ulong number) =>
        (await grains.GetReader(call.Chain.ChainId).GetIslands(new BlockRange(number, number))).Islands is [var only]
            ? only.LastHash : null;

    private static RpcException TooMuch(string what, ulong from, ulong to) =>
        new(new RpcError(-32005, $"{what}. Try with this block range [0x{from:x}, 0x{to:x}]."));
}
