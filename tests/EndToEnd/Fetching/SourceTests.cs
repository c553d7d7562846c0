using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.EndToEnd.Kit;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Fetching;

/// <summary>A service that keeps a client at the tip while some trusted sources are down or wrong.</summary>
[InProcess]
public sealed class SourceTests : IDisposable
{
    private const ulong BlockMilliseconds = 2_000;

    private readonly TempDirectory _directory = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    [Long]
    [Fact]
    public async Task Client_stays_in_sync_when_one_of_three_sources_is_down_and_one_has_diverged()
    {
        await using Sequencer sequencer = await StartAsync();
        await using SampleSource good = new(sequencer.Rollup, BlockMilliseconds);
        await using SampleSource wrong = new(sequencer.Rollup, BlockMilliseconds);
        wrong.LostFrom = good.Newest;
        await using ScriptedEngine client = Client(sequencer);
        await using Service service = await sequencer.FollowAsync(
            Path.Combine(_directory.Path, "service"),
            [
                "--source", $"http://127.0.0.1:{FreePort.Find()}", "--source", wrong.Url, "--source", good.Url,
                .. await EngineAsync(client),
            ]);

        ulong from = wrong.LostFrom.Value + 10;
        await TestTime.UntilAsync(
            () => Task.FromResult((Head: client.Model.Head, Safe: client.Model.Safe, good.Newest)),
            c => c.Safe?.Number > from && c.Safe == good.At(c.Safe.Value.Number).Id && c.Head.Number + 3 >= c.Newest,
            static c => $"{c}");
        await UntilAsync(service, static codes => codes is ["sourceElsewhere", "sourceSilent"]);
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Client_stays_near_the_tip_while_the_only_source_diverges_and_health_recovers_afterwards()
    {
        await using Sequencer sequencer = await StartAsync();
        await using SampleSource source = new(sequencer.Rollup, BlockMilliseconds);
        await using ScriptedEngine client = Client(sequencer);
        await using Service service = await sequencer.FollowAsync(
            Path.Combine(_directory.Path, "service"), ["--source", source.Url, .. await EngineAsync(client)]);

        // The client gets safe and finalized heads while it is still catching up, so those do not show that it is at the tip.
        await TestTime.UntilAsync(
            () => Task.FromResult((client.Model.Head, client.Model.Finalized, source.Newest)),
            static c => c.Finalized is not null && c.Head.Number + 3 >= c.Newest, static c => $"{c}");

        ulong split = source.Newest - 3, behindMax = 0;
        source.LostFrom = split;
        JsonNode verdict = await UntilAsync(service, codes =>
        {
            behindMax = Math.Max(behindMax, source.Newest - Math.Min(source.Newest, client.Head));
            return codes.Contains("sourcesDiffer");
        });
        Assert.Equal(["sourcesDiffer"], Codes(verdict));
        await TestTime.UntilAsync(
            () => Task.FromResult((client.Model.Head, client.Model.Finalized, source.Newest)),
            c =>
            {
                behindMax = Math.Max(behindMax, c.Newest - Math.Min(c.Newest, c.Head.Number));
                return c.Newest > split + 40 && c.Head.Number + 3 >= c.Newest;
            },
            static c => $"{c}");
        Assert.True(behindMax <= 12, $"The client was {behindMax} blocks behind.");
        Assert.True(client.Model.Finalized!.Value.Number < split, $"{client.Model.Finalized} is finalized but non-canonical.");
        Assert.Equal(source.At(client.Model.Head.Number).Id, client.Model.Head);

        source.LostFrom = null;
        long repairedAt = TimeProvider.System.GetTimestamp();
        await UntilAsync(service, static codes => codes.Length == 0);
        await TestTime.UntilAsync(
            () => Task.FromResult(client.Model.Safe), safe => safe?.Number > split + 40, static safe => $"safe is {safe}");
        Assert.True(TimeProvider.System.GetElapsedTime(repairedAt) < TestTime.Deadline(60));
        await TestTime.UntilAsync(
            async () => (await service.GetAsync("/v1/chains"))["items"]![0]!,
            static chain => (int)chain["openRanges"]! == 0, static chain => $"Ranges are left over: {chain}");
    }

    /// <summary>From this machine's perspective, all other clocks are skewed.</summary>
    [Long]
    [Fact]
    public async Task Local_clock_skew_is_reported_as_a_problem_until_it_is_corrected()
    {
        await using Sequencer sequencer = await StartAsync();
        await using SampleSource source = new(sequencer.Rollup, BlockMilliseconds) { ClockAhead = TimeSpan.FromMinutes(5) };
        await using Service service = await sequencer.FollowAsync(
            Path.Combine(_directory.Path, "service"), "--source", source.Url);
        JsonNode verdict = await UntilAsync(service, static codes => codes.Length > 0);
        JsonNode incident = Assert.Single(verdict["troubles"]!.AsArray())!;
        Assert.Equal(("clockOff", false), ((string)incident["code"]!, (bool)verdict["ok"]!));

        // The response's delay reduces the measured skew.
        Assert.Matches("this machine is about (2[89][0-9]|300) s behind", (string)incident["text"]!);

        source.ClockAhead = default;
        await UntilAsync(service, static codes => codes.Length == 0);
    }

    private Task<Sequencer> StartAsync() =>
        Sequencer.StartAsync(_directory.Path, "--blocks", "60", "--block-ms", $"{BlockMilliseconds}");

    private static ScriptedEngine Client(Sequencer sequencer)
    {
        Assert.True(RollupConfig.TryRead(File.ReadAllBytes(sequencer.Rollup), out ChainSpec? chain, out _));
        return new ScriptedEngine(chain);
    }

    private async Task<string[]> EngineAsync(ScriptedEngine client)
    {
        string secret = Path.Combine(_directory.Path, "jwt.hex");
        await File.WriteAllTextAsync(secret, Convert.ToHexStringLower(client.JwtSecret), Token);
        return ["--set", "chains[0].follow.depth=all", "--engine", client.Url.ToString(), "--engine-jwt", secret];
    }

    private static Task<JsonNode> UntilAsync(Service service, Func<string[], bool> condition) => TestTime.UntilAsync(
        async () => (await service.GetAsync("/v1/status"))["verdict"]!,
        verdict => verdict is not null && condition(Codes(verdict)), static verdict => $"{verdict}");

    private static string[] Codes(JsonNode verdict) =>
        [.. verdict["troubles"]!.AsArray().Select(static t => (string)t!["code"]!).Order()];
}
