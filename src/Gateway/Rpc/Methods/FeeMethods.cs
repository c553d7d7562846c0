using System.Globalization;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Codec.Transactions;
using OpSync.Contracts.Fetching;
using OpSync.Gateway.Rpc.Logs;

namespace OpSync.Gateway.Rpc.Methods;

/// <summary>Fee estimation methods for wallets, computed from stored blocks and receipts in the same way as op-geth.</summary>
internal sealed class FeeMethods(BlockResolver blocks, LatestBlocks latest, BlockLogs logs)
{
    /// <summary>Maximum blocks per response, as in geth.</summary>
    private const ulong BlocksMax = 1_024;

    /// <summary>Maximum percentiles per call, as in geth.</summary>
    private const int PercentilesMax = 100;

    /// <summary>Number of blocks whose receipts are requested together.</summary>
    private const int BatchSize = 64;

    /// <summary>op-geth's minimum suggested tip, 0.001 gwei. The sequencer accepts it while blocks are not full.</summary>
    private const ulong TipMin = 1_000_000;

    public Task HandleAsync(RpcCall call) => call.Method == "eth_feeHistory" ? WriteHistoryAsync(call) : WritePriceAsync(call);

    private async Task WritePriceAsync(RpcCall call)
    {
        BlockId head = await latest.FindAsync(call.Chain.ChainId)
            ?? throw RpcException.Server("header not found: no block of this chain is stored yet");
        BlockFees fees = await ReadAsync(call, head.Number);
        if (call.Method == "eth_blobBaseFee")
        {
            call.Result.WriteQuantityValue(fees.BlobBaseFee);
            return;
        }

        using IDisposable reading = await logs.EnterAsync(call) ?? throw LogSearch.Busy();
        UInt128 tip = await SuggestAsync(call, fees);
        Write(call.Result, call.Method == "eth_gasPrice" ? fees.BaseFee + tip : tip);
    }

    private async Task WriteHistoryAsync(RpcCall call)
    {
        if (!(call.TryGetQuantity(0, out ulong count)
            || (call[0].ValueKind == JsonValueKind.Number && call[0].TryGetUInt64(out count))) || count == 0)
        {
            throw RpcException.InvalidParameters("parameter 0 must be a block count in hex (0x...), 1 or more");
        }

        if (ReadPercentiles(call[2]) is not { } percentiles)
        {
            throw RpcException.InvalidParameters(
                $"parameter 2 must be a list of up to {PercentilesMax} percentiles from 0 to 100, ascending");
        }

        (ulong? named, _) = await blocks.ResolveAsync(call, call[1], "parameter 1");
        BlockId? head = await latest.FindAsync(call.Chain.ChainId);

        // While a gap is being filled, stored blocks may be above the latest one.
        bool isAboveHead = head is null || named > head?.Number;
        if (named is not { } last || (isAboveHead && await blocks.GetRunsAsync(call, last, ulong.MaxValue) is []))
            throw RpcException.Server($"request beyond head block: requested {named}, head {head?.Number}");

        // Read the last block first, which fetches a missing genesis block. Then shorten the range to the stored blocks below it.
        BlockFees newest = await ReadAsync(call, last);
        if (await blocks.GetRunsAsync(call, last - Math.Min(Math.Min(count, BlocksMax) - 1, last), last) is not [.., var run])
            throw new RpcException(RpcError.Reorged);
        List<BlockFees> found = [];
        for (ulong number = run.Range.First; number <= last; number++)
        {
            BlockFees fees = number == last ? newest : await ReadAsync(call, number);
            if (found is [.., var below] && fees.ParentHash != below.BlockRef.Block.Hash)
                throw new RpcException(RpcError.Reorged);
            found.Add(fees);
        }

        List<UInt128[]> rewards = percentiles.Length == 0 ? [] : await ReadRewardsAsync(call, found, percentiles);

        Write(call.Result, found, rewards);
    }

    private async Task<List<UInt128[]>> ReadRewardsAsync(RpcCall call, List<BlockFees> found, double[] percentiles)
    {
        List<UInt128[]> rewards = [];
        while (rewards.Count < found.Count)
        {
            using IDisposable reading = await logs.EnterAsync(call) ?? throw LogSearch.Busy();
            BlockFees[] some = [.. found.Skip(rewards.Count).Take(BatchSize)];
            (Receipt[]?[] receipts, RpcError? error) = await logs.ReadAsync(call.Chain, [.. some.Select(static f => f.BlockRef)]);
            if (error is not null) throw new RpcException(error);

            // The rest did not fit in one response.
            for (int i = 0; i < some.Length && receipts[i] is { } list; i++) rewards.Add(some[i].Rewards(list, percentiles));
        }

        return rewards;
    }

    private static void Write(Utf8JsonWriter result, List<BlockFees> found, List<UInt128[]> rewards)
    {
        result.WriteStartObject();
        result.WriteQuantity("oldestBlock"u8, found[0].BlockRef.Block.Number);
        if (rewards.Count > 0)
        {
            result.WriteStartArray("reward"u8);
            foreach (UInt128[] ofBlock in rewards)
            {
                result.WriteStartArray();
                foreach (UInt128 reward in ofBlock) Write(result, reward);
                result.WriteEndArray();
            }
            result.WriteEndArray();
        }

        // Both fee lists include an entry for the next block.
        result.WriteStartArray("baseFeePerGas"u8);
        foreach (BlockFees fees in found) Write(result, fees.BaseFee);
        Write(result, found[^1].NextBaseFee);
        result.WriteEndArray();
        result.WriteStartArray("gasUsedRatio"u8);
        foreach (BlockFees fees in found) result.WriteNumberValue((double)fees.GasUsed / Math.Max(1, fees.GasLimit));
        result.WriteEndArray();
        result.WriteStartArray("baseFeePerBlobGas"u8);
        foreach (BlockFees fees in found.Append(found[^1])) result.WriteQuantityValue(fees.BlobBaseFee);
        result.WriteEndArray();
        result.WriteStartArray("blobGasUsedRatio"u8);
        foreach (BlockFees _ in found) result.WriteNumberValue(0);   // L2 blocks have no blobs
        result.WriteEndArray();
        result.WriteEndObject();
    }

    /// <summary>
    /// Suggests 10% above the median tip if the latest block was full. Otherwise suggests the minimum, since the next block will
    /// have capacity.
    /// </summary>
    private async Task<UInt128> SuggestAsync(RpcCall call, BlockFees head)
    {
        (Receipt[]?[] receipts, _) = await logs.ReadAsync(call.Chain, [head.BlockRef]);
        ulong largest = receipts[0] is { Length: > 0 } list ? BlockFees.GasOf(list).Max() : 0;
        if (head.Tips.Length == 0 || head.GasUsed + largest <= head.GasLimit) return TipMin;
        UInt128 median = head.Tips.Order().ElementAt(head.Tips.Length / 2);
        return UInt128.Max(TipMin, median + (median / 10));
    }

    private static void Write(Utf8JsonWriter result, UInt128 value) =>
        result.WriteStringValue(string.Create(CultureInfo.InvariantCulture, $"0x{value:x}"));

    private async Task<BlockFees> ReadAsync(RpcCall call, ulong number) =>
        (await blocks.InspectAsync(call, new BlockSelector(number), payload => BlockFees.Of(payload, call.Chain.Spec))).Seen
            ?? throw new RpcException(RpcError.Reorged);

    private static double[]? ReadPercentiles(JsonElement json)
    {
        if (json.ValueKind is JsonValueKind.Undefined or JsonValueKind.Null) return [];
        if (json.ValueKind != JsonValueKind.Array || json.GetArrayLength() > PercentilesMax) return null;
        double[] all = new double[json.GetArrayLength()];
        for (int i = 0; i < all.Length; i++)
        {
            if (json[i].ValueKind != JsonValueKind.Number || !json[i].TryGetDouble(out all[i])
                || !(all[i] >= (i == 0 ? 0 : all[i - 1]) && all[i] <= 100))
            {
                return null;
            }
        }

        return all;
    }

    /// <summary>The fee data of one block.</summary>
    /// <param name="Tips">Each transaction's price per gas above the base fee; 0 for deposits.</param>
    private sealed record BlockFees(
        ReceiptsBlockRef BlockRef, Hash32 ParentHash, UInt128 BaseFee, UInt128 NextBaseFee, ulong GasUsed, ulong GasLimit,
        ulong BlobBaseFee,
        UInt128[] Tips)
    {
        public static BlockFees Of(ExecutionPayloadView payload, ChainSpec chain)
        {
            UInt256 baseFee = payload.BaseFeePerGas;
            UInt128[] tips = new UInt128[payload.Transactions.Count];
            for (int i = 0; i < tips.Length; i++)
            {
                if (!TransactionView.TryRead(payload.Transactions[i], out TransactionView transaction)
                    || transaction.Type is TransactionType.Deposit or TransactionType.PostExecution)
                {
                    continue;
                }

                tips[i] = Wei(transaction.PriceAt(baseFee)) - UInt128.Min(Wei(baseFee), Wei(transaction.PriceAt(baseFee)));
            }

            // Without blobs, the blob base fee stays at its minimum.
            return new BlockFees(
                BlockLogs.RefOf(payload), payload.ParentHash, Wei(baseFee),
                Wei(Codec.OpStack.NextBaseFee.After(payload, chain)), payload.GasUsed,
                payload.GasLimit, payload.Version >= PayloadVersion.V3 ? 1UL : 0, tips);
        }

        private static UInt128 Wei(UInt256 value) => new(value.U1, value.U0);

        /// <summary>Gas that each transaction used.</summary>
        public static IEnumerable<ulong> GasOf(Receipt[] receipts) =>
            receipts.Select((r, i) => r.CumulativeGasUsed - (i == 0 ? 0 : receipts[i - 1].CumulativeGasUsed));

        /// <summary>Returns the tips at the given percentiles, weighted by gas used.</summary>
        public UInt128[] Rewards(Receipt[] receipts, double[] percentiles)
        {
            if (Tips.Length == 0 || receipts.Length != Tips.Length) return new UInt128[percentiles.Length];
            (UInt128 Tip, ulong Gas)[] sorted = [.. Tips.Zip(GasOf(receipts)).OrderBy(static t => t.First)];
            UInt128[] rewards = new UInt128[percentiles.Length];
            int at = 0;
            ulong sum = sorted[0].Gas;
            for (int i = 0; i < rewards.Length; i++)
            {
                ulong threshold = (ulong)(GasUsed * percentiles[i] / 100);
                while (sum < threshold && at < sorted.Length - 1) sum += sorted[++at].Gas;
                rewards[i] = sorted[at].Tip;
            }

            return rewards;
        }
    }
}
