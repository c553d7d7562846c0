using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using OpSync.Codec.Bulk;
using OpSync.Codec.Keccak;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Demo.Samples;
using OpSync.Gateway.Rpc.Tests.Kit;
using OpSync.SiloKit;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Rpc.Tests.Logs;

/// <summary>
/// Benchmarks log searches over stored blocks of 100 logs each, and the disk usage of their receipts. The test prints
/// the results, and fails only on a wrong response.
/// </summary>
[Full(Part.Interop)]
public sealed class LogBenchmarks(ITestOutputHelper output)
{
    private const int Batch = 250;

    /// <summary>A rare contract emits a log in 1 of this many blocks.</summary>
    private const int RareEvery = 1_000;

    private static readonly byte[] Transfer = Keccak256.Hash("Transfer(address,address,uint256)"u8).ToArray();
    private static readonly byte[] Rare = [.. Enumerable.Repeat((byte)0xab, Address.Size)];

    private static int Blocks => Rounds.Of(1_000, 10_000);

    private static int Runs => Rounds.Of(1, 5);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Benchmark_of_log_searches_and_receipts_over_ten_thousand_blocks()
    {
        SampleChain samples = new(new SampleChainOptions());
        await using RpcHost host = await RpcHost.StartAsync(new GatewaySettings { Chains = [RpcHost.Chain(samples.Spec)] });
        List<string> transactions = await StoreAsync(host.Directory.Blocks, samples);
        StoreUsage room = await host.Directory.Blocks.GetUsageAsync(Token);
        double perBlock = (double)room.ReceiptBytes / Blocks;
        output.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"receipts: {perBlock:0} bytes a block, {perBlock * 43_200 / 1e6:0} MB a day at 2 s; "
            + $"blocks: {room.Bytes / Blocks} bytes"));

        string id = samples.Spec.ChainId.ToString(CultureInfo.InvariantCulture), rare = $"0x{Convert.ToHexStringLower(Rare)}";
        foreach (int count in (int[])[1_000, Blocks])
        {
            string range = $"\"fromBlock\":\"0x{Blocks - count + 1:x}\",\"toBlock\":\"0x{Blocks:x}\"";
            await MeasureAsync($"eth_getLogs, {count} blocks, a contract that none has", "eth_getLogs",
                $"[{{{range},\"address\":\"0x{new string('9', 40)}\"}}]", 0);
            await MeasureAsync($"eth_getLogs, {count} blocks, a contract that one of {RareEvery} has", "eth_getLogs",
                $"[{{{range},\"address\":\"{rare}\"}}]", count / RareEvery);
            await MeasureAsync($"eth_getLogs, {count} blocks, the same with a topic", "eth_getLogs",
                $"[{{{range},\"address\":\"{rare}\",\"topics\":[\"0x{Convert.ToHexStringLower(Transfer)}\"]}}]",
                count / RareEvery);
        }

        string[][] batches = [.. transactions.Chunk(Batch)];
        await MeasureBatchesAsync($"{Batch} receipts of as many blocks in a batch", batches);
        await MeasureBatchesAsync("the last of them again", [.. Enumerable.Repeat(batches[^1], Runs)]);

        async Task MeasureBatchesAsync(string what, string[][] asked)
        {
            List<(double, double)> taken = [];
            foreach (string[] some in asked)
            {
                string batch = $"[{string.Join(',', some.Select(
                    static (t, i) =>
                        $"{{\"jsonrpc\":\"2.0\",\"id\":{i},\"method\":\"eth_getTransactionReceipt\",\"params\":[\"{t}\"]}}"))}]";
                string body = await TimeAsync(taken, async () => (await host.SendAsync(samples.Spec.ChainId, batch)).Body);
                Assert.Equal(
                    some, JsonNode.Parse(body)!.AsArray().Select(static r => (string)r!["result"]!["transactionHash"]!));
            }

            PrintTimings(what, taken);
        }

        async Task MeasureAsync(string what, string method, string parameters, int expected)
        {
            List<(double, double)> taken = [];
            for (int run = 0; run < Runs; run++)
            {
                JsonNode? result = await TimeAsync(taken, () => host.ResultAsync(samples.Spec.ChainId, method, parameters));
                Assert.Equal(expected, result!.AsArray().Count);
            }

            PrintTimings(what, taken);
        }
    }

    /// <summary>Records the wall-clock and CPU milliseconds of an operation.</summary>
    private static async Task<T> TimeAsync<T>(List<(double Time, double Processor)> taken, Func<Task<T>> work)
    {
        TimeSpan processor = Environment.CpuUsage.TotalTime;
        long started = Stopwatch.GetTimestamp();
        T result = await work();
        taken.Add((Stopwatch.GetElapsedTime(started).TotalMilliseconds,
            (Environment.CpuUsage.TotalTime - processor).TotalMilliseconds));
        return result;
    }

    private void PrintTimings(string what, List<(double Time, double Processor)> taken) => output.WriteLine(string.Create(
        CultureInfo.InvariantCulture,
        $"{what}: first {taken[0].Time:0} ms, median {taken.Select(static t => t.Time).Order().ElementAt(Runs / 2):0} ms, "
        + $"processor time {taken.Select(static t => t.Processor).Order().ElementAt(Runs / 2):0} ms"));

    /// <summary>Stores the blocks with their receipts.</summary>
    /// <returns>A transaction of each of the oldest blocks.</returns>
    private static async Task<List<string>> StoreAsync(IBlockStore store, SampleChain samples)
    {
        Random random = new(1);
        byte[][] contracts = [.. Enumerable.Range(0, 300).Select(_ => Bytes(random, Address.Size))];
        byte[] header = new byte[BlockHeaderView.SizeMax];
        List<string> found = [];
        foreach ((ExecutionPayload Payload, PayloadVersion Version, Receipt[] Receipts)[] some in
            LoggedChain.Link(samples, (ulong)Blocks, p => LoggedChain.Execute(p, i => Logs(p.BlockNumber, i))).Chunk(256))
        {
            List<AppendItem> items = [];
            List<StoredReceipts> receipts = [];
            foreach ((ExecutionPayload payload, PayloadVersion version, Receipt[] list) in some)
            {
                byte[] wire = PayloadResponse.Encode(payload.ToSsz(version), version);
                BlockId id = new(payload.BlockNumber, payload.BlockHash);
                int length = HeaderExtractor.Extract(samples.Spec, wire, id, header);
                items.Add(new AppendItem(
                    new StoredBlock(id.Number, id.Hash, payload.ParentHash, payload.Timestamp, wire, Header: header[..length]),
                    TrustRank.Configured));
                Hash32[] hashes = [.. payload.Transactions.Select(static t => Keccak256.Hash(t.Span))];
                receipts.Add(new StoredReceipts(id, ReceiptList.Write(list), hashes));
                if (found.Count < Batch * Runs) found.Add(hashes[^1].ToString());
            }

            await store.AppendAsync(items, Token);
            await store.Receipts!.AppendAsync(receipts, (ulong)Blocks, Token);
        }

        return found;

        // Most transactions have two token transfer logs.
        byte[]? Logs(ulong number, int index) => index == 0 || index > 50 ? null :
        [
            .. Enumerable.Range(0, 2).SelectMany(i => LoggedChain.Log(
                number % RareEvery == 0 && index == 1 && i == 0 ? Rare : contracts[random.Next(contracts.Length)],
                [.. new byte[24], .. Bytes(random, 8)], Transfer, Account(), Account())),
        ];

        byte[] Account() => [.. new byte[12], .. Bytes(random, Address.Size)];
    }

    private static byte[] Bytes(Random random, int count)
    {
        byte[] bytes = new byte[count];
        random.NextBytes(bytes);
        return bytes;
    }
}
