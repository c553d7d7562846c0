using System.Buffers.Binary;
using System.Globalization;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using OpSync.EndToEnd.Kit;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Lifecycle;

/// <summary>
/// Many clients stream the same range while the service syncs it. One client is 100 times slower than the others.
/// </summary>
public sealed class StreamTests
{
    private const int Clients = 10;
    private const int SlowFactor = 100;
    private const int MemoryMib = 32;
    private const int StreamMib = 16;

    /// <summary>Resident memory beyond the budgets. The published program also maps about 40 MiB of precompiled code.</summary>
    private static long OverheadMax => (Opsync.IsPublished ? 240L : 200L) << 20;

    /// <summary>Number of 30 kB blocks: several times the capacity of the socket buffers between service and client.</summary>
    private static int Blocks => SharedChains.IsLong ? 3_000 : 400;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Long]
    [Fact]
    [MeasuresMemory]
    public async Task Ten_HTTP_readers_of_a_syncing_range_cause_one_download_and_a_slow_one_delays_no_other()
    {
        Skip.UnlessLinux();
        using TempDirectory temp = new();
        string[] names = ["--rollup", temp["rollup.json"]];
        string[] tip = (await Opsync.RunAsync(["demo-chain", .. names, "--data-dir", temp["source"], "--blocks", $"{Blocks}"]))
            .ExpectExit(0).Output.Split(' ')[0].Split(':');
        ulong last = ulong.Parse(tip[0], CultureInfo.InvariantCulture), first = last - (ulong)Blocks + 1;
        await using Server server = await Server.StartAsync([.. names, "--data-dir", temp["source"]]);
        await using Service service = await Service.StartAsync(
        [
            .. names, "--data-dir", temp["data"], "--peer", server.Address, "--p2p-peer-rate", "5000",
            "--memory-budget-mib", $"{MemoryMib}", "--set", $"http.limits.blockBytesMib={StreamMib}",
        ]);
        long chain = (long)JsonNode.Parse(await service.Http.GetStringAsync("/v1/chains", Token))!["items"]![0]!["chainId"]!;
        string path = $"/v1/chains/{chain}/stream?from={first}&to={last}&format=ssz";

        Progress progress = new(Clients);
        Task<int>[] clients = [.. Enumerable.Range(0, Clients).Select(i => ReadAsync(service, path, first, i, progress))];
        string range = await service.PostRangeAsync(first, last, tip[1]);
        Task<long> most = WatchAsync(service, Task.WhenAll(clients));
        Assert.All(await Task.WhenAll(clients[1..]), count => Assert.Equal(Blocks, count));

        // When the others finish, the slow client has read at most 1% of the data. It then reads at full speed.
        Assert.InRange(progress.Of(0), 1, progress.Fastest / SlowFactor + Progress.StepMax);
        progress.Release();
        Assert.Equal(Blocks, await clients[0]);

        JsonNode report = await service.UntilAsync(range, r => (string?)r["state"] != "running");
        Assert.Equal("complete", (string?)report["state"]);
        Assert.InRange(await most, 1, (long)StreamMib << 20);
        Assert.InRange(service.MemoryPeak, 1, ((long)(MemoryMib + StreamMib) << 20) + OverheadMax);
        long timeouts = (long)(await service.GetAsync("/v1/peers"))["items"]![0]!["timeouts"]!;
        Assert.Equal(0, await service.StopAsync());
        Assert.Equal(0, await server.StopAsync());

        // Each block is served once, plus late responses on a busy machine and hedged requests (RangeSyncOptions.HedgeShareMax).
        Match served = Regex.Match(await server.Errors, "Stopped: ([0-9]+) blocks? served, 0 requests refused");
        Assert.True(served.Success, await server.Errors);
        Assert.InRange(long.Parse(served.Groups[1].Value, CultureInfo.InvariantCulture), Blocks, (Blocks * 105 / 100) + timeouts);
    }

    /// <summary>
    /// Reads a stream to its end, checks the block order and returns the number of blocks. Client 0 is the slow one.
    /// </summary>
    private static async Task<int> ReadAsync(Service service, string path, ulong first, int client, Progress progress)
    {
        using HttpClient http = new(new SocketsHttpHandler { ConnectCallback = ConnectAsync })
        {
            BaseAddress = new Uri(service.Address),
            Timeout = Timeout.InfiniteTimeSpan
        };
        using HttpResponseMessage response = await http.GetAsync(path, HttpCompletionOption.ResponseHeadersRead, Token);
        response.EnsureSuccessStatusCode();
        await using Stream stream = await response.Content.ReadAsStreamAsync(Token);
        byte[] head = new byte[1 + sizeof(int)], body = new byte[1 << 20];
        int blocks = 0;
        while (await FillAsync(head) == head.Length)
        {
            int length = BinaryPrimitives.ReadInt32LittleEndian(head.AsSpan(1));
            Assert.Equal(length, await FillAsync(body.AsMemory(0, length)));
            if (head[0] != 0) continue;   // not a block
            Assert.Equal(first + (ulong)blocks, BinaryPrimitives.ReadUInt64LittleEndian(body));
            blocks++;
        }

        return blocks;

        async Task<int> FillAsync(Memory<byte> target)
        {
            int filled = 0;
            while (filled < target.Length)
            {
                int step = Math.Min(Progress.StepMax, target.Length - filled);
                if (client == 0) await progress.WaitForTurnAsync(step);
                int read = await stream.ReadAsync(target.Slice(filled, step), Token);
                if (read == 0) break;
                progress.Add(client, read);
                filled += read;
            }

            return filled;
        }
    }

    /// <summary>Uses a small receive buffer, so that unread data stays in the service instead of the OS.</summary>
    private static async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        Socket socket = new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true, ReceiveBufferSize = 16 << 10 };
        await socket.ConnectAsync(context.DnsEndPoint, cancellationToken);
        return new NetworkStream(socket, ownsSocket: true);
    }

    /// <summary>
    /// Returns the peak block bytes buffered for callers, and asserts that payloads stay within the memory budget.
    /// </summary>
    private static async Task<long> WatchAsync(Service service, Task end)
    {
        long most = 0;
        using PeriodicTimer timer = new(TimeSpan.FromMilliseconds(100));
        do
        {
            Dictionary<string, double> values = (await service.Http.GetStringAsync("/metrics", Token))
                .Replace("{}", "", StringComparison.Ordinal).Split('\n')
                .Where(l => l.StartsWith("opsync_", StringComparison.Ordinal) && !l.Contains('{', StringComparison.Ordinal))
                .Select(l => l.Split(' ')).ToDictionary(w => w[0], w => double.Parse(w[1], CultureInfo.InvariantCulture));
            Assert.Equal(MemoryMib << 20, values["opsync_silo_budget_capacity_bytes"]);
            Assert.InRange(values["opsync_silo_budget_used_bytes"], 0, MemoryMib << 20);
            most = Math.Max(most, (long)values["opsync_gateway_block_bytes"]);
        }
        while (!end.IsCompleted && await timer.WaitForNextTickAsync(Token));
        return most;
    }

    /// <summary>Tracks the bytes read by each client and throttles the slow one.</summary>
    private sealed class Progress(int clients)
    {
        /// <summary>Maximum bytes per read.</summary>
        public const int StepMax = 4 << 10;

        private readonly long[] _read = new long[clients];
        private volatile bool _released;

        public long Fastest => _read[1..].Max();

        public long Of(int client) => Volatile.Read(ref _read[client]);

        public void Add(int client, int bytes) => Interlocked.Add(ref _read[client], bytes);

        public void Release() => _released = true;

        /// <summary>
        /// Waits until the slow client can read this many bytes and stay within 1% of the fastest client's total.
        /// </summary>
        public async Task WaitForTurnAsync(int bytes)
        {
            using PeriodicTimer timer = new(TimeSpan.FromMilliseconds(5));
            while (!_released && (Of(0) + bytes) * SlowFactor > Math.Max(Fastest, StepMax * SlowFactor))
                await timer.WaitForNextTickAsync(Token);
        }
    }
}
