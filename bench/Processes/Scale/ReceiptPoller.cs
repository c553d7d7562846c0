using System.Text.Json;

namespace OpSync.Bench.Processes.Scale;

/// <summary>An indexer without OpSync: fetches blocks and receipts from an endpoint, one batch at a time, unverified.</summary>
internal static class ReceiptPoller
{
    /// <summary>Each block takes two calls: one for the block, and one for its receipts.</summary>
    private const int BatchCalls = 20;

    /// <exception cref="IOException">A block or its receipts are missing.</exception>
    public static async Task FetchAsync(Uri endpoint, BlockRange range, int transactions)
    {
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        foreach (object[] batch in Enumerable.Sequence(range.First, range.Last, 1UL).SelectMany(CallsFor).Chunk(BatchCalls))
        {
            using HttpResponseMessage response = await http.PostAsJsonAsync(endpoint, batch);
            using JsonDocument results = await JsonDocument.ParseAsync(await response.Content.ReadAsStreamAsync());
            int complete = results.RootElement.EnumerateArray().Count(r => CountItems(r.GetProperty("result")) == transactions);
            if (complete != batch.Length) throw new IOException($"Only {complete} of {batch.Length} results are complete.");
        }
    }

    private static object[] CallsFor(ulong number) =>
    [
        Call(2 * number, "eth_getBlockByNumber", $"0x{number:x}", true),
        Call((2 * number) + 1, "eth_getBlockReceipts", $"0x{number:x}"),
    ];

    private static object Call(ulong id, string method, params object[] parameters) =>
        new { jsonrpc = "2.0", id, method, @params = parameters };

    private static int CountItems(JsonElement result) => result.ValueKind switch
    {
        JsonValueKind.Array => result.GetArrayLength(),
        JsonValueKind.Object => result.GetProperty("transactions").GetArrayLength(),
        _ => 0,
    };
}
