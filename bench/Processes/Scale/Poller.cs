using System.Text.Json;

namespace OpSync.Bench.Processes.Scale;

/// <summary>An indexer without OpSync: fetches blocks from an endpoint in batches, and verifies and stores nothing.</summary>
/// <param name="transactions">The expected number of transactions per block.</param>
/// <param name="hasReceipts">True to fetch each block's receipts too, in the same batch.</param>
internal sealed class Poller(Uri endpoint, int transactions, bool hasReceipts)
{
    private long _blocks;

    /// <summary>Number of blocks received so far.</summary>
    public long Blocks => Interlocked.Read(ref _blocks);

    /// <param name="batches">Number of batches in flight.</param>
    /// <exception cref="IOException">A block or its receipts are missing.</exception>
    public async Task FetchAsync(BlockRange range, int batchBlocks, int batches, CancellationToken cancellationToken = default)
    {
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        ParallelOptions options = new() { MaxDegreeOfParallelism = batches, CancellationToken = cancellationToken };
        IEnumerable<ulong[]> chunks = Enumerable.Sequence(range.First, range.Last, 1UL).Chunk(batchBlocks);
        await Parallel.ForEachAsync(chunks, options, async (heights, token) =>
        {
            object[] batch = [.. heights.SelectMany(CallsFor)];
            using HttpResponseMessage response = await http.PostAsJsonAsync(endpoint, batch, token);
            Stream body = await response.Content.ReadAsStreamAsync(token);
            using JsonDocument results = await JsonDocument.ParseAsync(body, default, token);
            int complete = results.RootElement.EnumerateArray().Count(r => CountItems(r.GetProperty("result")) == transactions);
            if (complete != batch.Length) throw new IOException($"Only {complete} of {batch.Length} results are complete.");
            Interlocked.Add(ref _blocks, heights.Length);
        });
    }

    private IEnumerable<object> CallsFor(ulong number)
    {
        yield return Call(2 * number, "eth_getBlockByNumber", $"0x{number:x}", true);
        if (hasReceipts) yield return Call((2 * number) + 1, "eth_getBlockReceipts", $"0x{number:x}");
    }

    private static object Call(ulong id, string method, params object[] parameters) =>
        new { jsonrpc = "2.0", id, method, @params = parameters };

    private static int CountItems(JsonElement result) => result.ValueKind switch
    {
        JsonValueKind.Array => result.GetArrayLength(),
        JsonValueKind.Object => result.GetProperty("transactions").GetArrayLength(),
        _ => 0,
    };
}
