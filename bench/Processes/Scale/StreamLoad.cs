using System.Diagnostics;

namespace OpSync.Bench.Processes.Scale;

/// <summary>What all streams of a load have received.</summary>
internal sealed record StreamTotals(long Blocks, long Bytes, TimeSpan Duration);

/// <summary>Ten callers that stream stored blocks as fast as they can, each from another height.</summary>
internal static class StreamLoad
{
    /// <summary>The blocks that are read. They do not fit in PostgreSQL's default buffers.</summary>
    public static readonly BlockRange Stored = new(1, 2_048);

    private const int Streams = 10;
    private const ulong RequestBlocks = 1_024;
    private const ulong WarmUpRequestBlocks = 256;

    private static readonly TimeSpan WarmUpTime = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan MeasuredTime = TimeSpan.FromSeconds(3);

    public static Task WarmUpAsync(GatewayClient gateway, StreamRoute route) =>
        RunAsync(gateway, route, WarmUpRequestBlocks, Task.Delay(WarmUpTime));

    /// <param name="until">Each caller repeats its request until this ends; by default, for a fixed time.</param>
    public static Task<StreamTotals> RunAsync(GatewayClient gateway, StreamRoute route, Task? until = null) =>
        RunAsync(gateway, route, RequestBlocks, until ?? Task.Delay(MeasuredTime));

    private static async Task<StreamTotals> RunAsync(GatewayClient gateway, StreamRoute route, ulong requestBlocks, Task until)
    {
        long started = Stopwatch.GetTimestamp();
        long blocks = 0;
        long bytes = 0;
        await Task.WhenAll(Enumerable.Range(0, Streams).Select(async caller =>
        {
            ulong first = Stored.First + ((ulong)caller * (Stored.Count - requestBlocks) / (Streams - 1));
            do
            {
                Interlocked.Add(ref bytes, await gateway.StreamAsync(route, new BlockRange(first, first + requestBlocks - 1)));
                Interlocked.Add(ref blocks, (long)requestBlocks);
            }
            while (!until.IsCompleted);
        }));
        return new StreamTotals(blocks, bytes, Stopwatch.GetElapsedTime(started));
    }
}
