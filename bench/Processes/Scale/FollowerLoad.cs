using System.Collections.Concurrent;
using System.Diagnostics;
using OpSync.Bench.Processes.ManyChains;
using OpSync.ProcessKit;

namespace OpSync.Bench.Processes.Scale;

/// <summary>Streams that follow the tip of a live chain.</summary>
internal sealed class FollowerLoad(GatewayClient gateway, DrivenChain chain, string database)
{
    /// <returns>The median milliseconds from gossip to a follower, and all SQL statements of the cluster per block.</returns>
    public async Task<(double Delay, double Statements)> MeasureAsync(int followers, int blocks)
    {
        await using StatementCounter counter = new(database);
        ulong from = chain.Head;
        SszStream[] streams = await Task.WhenAll(
            Enumerable.Range(0, followers).Select(_ => gateway.FollowAsync($"chain-{chain.Spec.ChainId}", from)));
        try
        {
            // The count begins and ends when all followers have a new block, so it covers whole block intervals.
            await ReadAsync(streams, last: from + 1);
            await counter.ResetAsync();
            IEnumerable<double> delays = await ReadAsync(streams, last: from + 1 + (ulong)blocks);
            double statements = (await counter.ReadAsync()).Sum(static s => s.Calls);
            return (Measurement.Median(delays), statements / blocks);
        }
        finally
        {
            foreach (SszStream stream in streams) stream.Dispose();
        }
    }

    /// <returns>The delays, in milliseconds.</returns>
    private async Task<IEnumerable<double>> ReadAsync(SszStream[] streams, ulong last)
    {
        ConcurrentQueue<(ulong Number, long Time)> arrivals = new();
        await Task.WhenAll(streams.Select(async stream =>
        {
            while (stream.Next <= last)
            {
                await stream.ReadBlockAsync();
                arrivals.Enqueue((stream.Next - 1, Stopwatch.GetTimestamp()));
            }
        }));
        return arrivals.Select(a => Stopwatch.GetElapsedTime(chain.GossipedAt[a.Number], a.Time).TotalMilliseconds);
    }
}
