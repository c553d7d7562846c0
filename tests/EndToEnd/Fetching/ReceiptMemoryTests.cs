using System.Diagnostics;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Demo.Samples;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Fetching;

/// <summary>Checks the manual's formula for a silo's memory against its limit for receipts.</summary>
public sealed class ReceiptMemoryTests
{
    /// <summary>The default <c>memoryBudgetMib</c> plus 200 MB. Here, it must also suffice for the gateway.</summary>
    private const long HeapBytes = (128L << 20) + 200_000_000;

    /// <summary>Together, they are larger than the cache for receipts.</summary>
    private const int Blocks = 32;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Full(Part.Program)]
    [Fact]
    [MeasuresMemory]
    public async Task Logs_of_blocks_with_up_to_64_MiB_of_receipts_are_streamed_on_the_heap_of_a_default_silo()
    {
        SampleChain chain = new(new SampleChainOptions { Profile = SampleProfile.Small, HasReceipts = true });
        SampleBlock sample = chain.Blocks(20).MaxBy(static b => b.Ssz.Length)!;
        (Hash32 Root, byte[] Json) usual = CreateReceipts(sample, chain.Spec, jsonBytes: 12 << 20);
        (Hash32 Root, byte[] Json) largest = CreateReceipts(sample, chain.Spec, jsonBytes: 61 << 20);
        Dictionary<string, byte[]> blocks = [];
        Dictionary<string, byte[]> receipts = [];
        Hash32 hash = chain.Spec.Genesis.Hash;
        for (ulong number = 1; number <= Blocks; number++)
        {
            (Hash32 root, byte[] json) = number == Blocks - 2 ? largest : usual;
            ExecutionPayload block = ExecutionPayload.From(View(sample.Ssz, sample));
            block.BlockNumber = number;
            block.Timestamp = chain.Spec.TimestampOf(number);
            block.ParentHash = hash;
            block.ReceiptsRoot = root;
            hash = block.BlockHash = block.ComputeBlockHash(sample.Facts.Version);
            blocks[$"0x{number:x}"] = SampleJson.Block(View(block.ToSsz(sample.Facts.Version), sample), isFull: true);
            receipts[$"{hash}"] = json;
        }

        await using RpcEndpoint endpoint = new(chain.Spec.ChainId, blocks.GetValueOrDefault)
        {
            Receipts = receipts.GetValueOrDefault,
        };
        using TempDirectory directory = new();
        await File.WriteAllBytesAsync(directory["rollup.json"], RollupConfig.Write(chain.Spec), Token);
        using Process service = Opsync.StartBehind(
            ["env", $"DOTNET_GCHeapHardLimit=0x{HeapBytes:x}"],
            [
                "up", "--rollup", directory["rollup.json"], "--data-dir", directory["data"], "--endpoint", $"{endpoint.Url}",
                "--set", $"chains[0].anchors={Blocks}:{hash}", "--p2p-listen", "none", "--http-listen", "127.0.0.1:0",
                "--http-open-admin", "--log-level", "warning",
            ]);
        Task<string> errors = service.StandardError.ReadToEndAsync(Token);
        List<string> records;
        try
        {
            string? address = await service.StandardOutput.ReadLineAsync(Token);
            records = await ReadRecordsAsync(
                $"{address?.TrimEnd('/')}/v1/chains/{chain.Spec.ChainId}/stream?from=1&to={Blocks}&format=header&include=logs");
        }
        finally
        {
            service.Kill();
        }

        Assert.DoesNotContain(nameof(OutOfMemoryException), await errors, StringComparison.Ordinal);
        Assert.StartsWith("{\"type\":\"end\"", records[^1], StringComparison.Ordinal);
        Assert.Equal(Blocks, records.Count(static r => r.StartsWith("{\"type\":\"block\"", StringComparison.Ordinal)));
    }

    /// <summary>Returns the start of each record.</summary>
    private static async Task<List<string>> ReadRecordsAsync(string url)
    {
        using CancellationTokenSource timeout = CancellationTokenSource.CreateLinkedTokenSource(Token);
        timeout.CancelAfter(TestTime.Max);
        using HttpClient http = new();
        using StreamReader reader = new(await http.GetStreamAsync(url, timeout.Token));
        List<string> records = [];
        while (await reader.ReadLineAsync(timeout.Token) is { } line) records.Add(line[..Math.Min(line.Length, 400)]);
        return records;
    }

    /// <summary>Repeats a block's last log, which keeps its bloom filter valid.</summary>
    private static (Hash32 Root, byte[] Json) CreateReceipts(SampleBlock sample, ChainSpec chain, int jsonBytes)
    {
        Receipt[] receipts = SampleReceipts.Of(View(sample.Ssz, sample));
        byte[] log = receipts[^1].Logs.ToArray();
        int emptyBytes = Write(0).Length;
        byte[] json = Write(1_000L * jsonBytes / (Write(1_000).Length - emptyBytes));
        return (ReceiptList.ComputeRoot(receipts, hasNonces: true), json);

        byte[] Write(long logs)
        {
            receipts[^1] = receipts[^1] with { Logs = Enumerable.Repeat(log, (int)logs).SelectMany(static b => b).ToArray() };
            using MemoryStream text = new();
            using (Utf8JsonWriter writer = new(text)) ReceiptJson.Write(writer, View(sample.Ssz, sample), chain, receipts);
            return text.ToArray();
        }
    }

    private static ExecutionPayloadView View(byte[] ssz, SampleBlock sample)
    {
        Assert.Equal(PayloadFault.None, ExecutionPayloadView.Read(ssz, sample.Facts.Version, out ExecutionPayloadView view));
        return view;
    }
}
