using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Fetching;

/// <summary>
/// Measures the time from a block's production until it is a client's head, with only a trusted source and its client's RPC.
/// </summary>
public sealed class FollowLatencyTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Only the release run checks the time, because other runs share their cores with builds.</summary>
    [Full(Part.Program)]
    [Theory]
    [InlineData(2_000)]
    [InlineData(200)]
    [InProcess]
    public async Task Client_follows_the_source_within_half_a_second_without_gossip(int blockMilliseconds)
    {
        using TempDirectory directory = new();
        await using LiveChain chain = await LiveChain.StartAsync(directory.Path, past: 30, (ulong)blockMilliseconds);
        await using ScriptedEngine client = chain.CreateReplica(head: 30);
        string secret = Path.Combine(directory.Path, "jwt.hex");
        await File.WriteAllTextAsync(secret, Convert.ToHexString(client.JwtSecret), Token);
        await using Service service = await Service.StartAsync(
            "--rollup", chain.Rollup, "--data-dir", Path.Combine(directory.Path, "data"), "--endpoint", $"{chain.Rpc.Url}",
            "--set", $"chains[0].source={chain.SourceUrl}", "--engine", $"{client.Url}", "--engine-jwt", secret);
        await ReachAsync(client, chain.Head + BlocksIn(seconds: Rounds.Of(2, 20)));

        int requestsBefore = chain.SourceRequests;
        ulong first = chain.Head + 1;
        ulong count = BlocksIn(seconds: Rounds.Of(4, 60));
        List<double> delays = [];
        for (ulong number = first; number < first + count; number++)
        {
            await ReachAsync(client, number);
            delays.Add((TimeProvider.System.GetUtcNow() - chain.Spec.TimeOf(number)).TotalSeconds);
        }

        double polls = (chain.SourceRequests - requestsBefore) / (double)count;
        TestContext.Current.TestOutputHelper!.WriteLine(
            $"{count} blocks of {blockMilliseconds} ms: mean {delays.Average():F2} s, maximum {delays.Max():F2} s, "
            + $"{polls:F1} calls to the source per block");
        if (Rounds.AreMany) Assert.InRange(delays.Average(), 0, 0.5);

        ulong BlocksIn(int seconds) => (ulong)(seconds * 1_000 / blockMilliseconds);
    }

    /// <summary>Polls at a fixed, short interval, which is the resolution of the measurement.</summary>
    private static async Task ReachAsync(ScriptedEngine client, ulong number)
    {
        using CancellationTokenSource timeout = new(TestTime.Max);
        using PeriodicTimer timer = new(TimeSpan.FromMilliseconds(5));
        while (client.Head < number) await timer.WaitForNextTickAsync(timeout.Token);
    }
}
