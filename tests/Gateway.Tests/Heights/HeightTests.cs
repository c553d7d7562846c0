using System.Net;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Gateway.Heights;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests.Heights;

/// <summary>Heights, tags and times mean the same on every route.</summary>
public sealed class HeightTests
{
    private const string Chain = "/v1/chains/samples";

    private static readonly ChainSpec Spec = TestChain.Right.Spec;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("2026-01-31", "2026-01-31T00:00:00.000")]
    [InlineData("2026-01-31T12:00:00Z", "2026-01-31T12:00:00.000")]
    [InlineData("2026-01-31t12:00:00.25z", "2026-01-31T12:00:00.250")]
    [InlineData("2026-01-31 12:00:00.123456789+02:00", "2026-01-31T10:00:00.123")]
    [InlineData("2026-01-31T12:00:00 02:00", "2026-01-31T10:00:00.000")]   // an unescaped + in a query
    [InlineData("2026-01-31T23:00:00-05:30", "2026-02-01T04:30:00.000")]
    [InlineData("2026-01-31T12:00:00", null)]   // the time zone is unknown
    [InlineData("2026-02-30", null)]
    [InlineData("31.01.2026", null)]
    [InlineData("0001-01-01T00:00:00+14:00", null)]
    public void Time_is_parsed_as_in_RFC_3339(string text, string? expected) => Assert.Equal(
        expected, HeightParser.ParseBound(text) is TimeBound bound ? $"{bound.Time.DateTime:yyyy-MM-dd'T'HH:mm:ss.fff}" : null);

    [Fact]
    public void First_block_of_a_time_equals_a_scan_of_the_schedule_across_changes_of_the_block_time()
    {
        Random random = Seeds.Create(1);
        ulong[] intervals = [1, 200, 250, 333, 1_000, 2_000, 12_000];
        for (int i = 0; i < 2_000; i++)
        {
            ulong genesis = (ulong)random.Next(2) * 100;
            ChainSpec spec = SpecOf(genesis, [.. Enumerable.Range(0, 3).Select(
                entry => new BlockTime(genesis + (7 * (ulong)entry), intervals[random.Next(intervals.Length)]))]);
            DateTimeOffset time = spec.TimeOf(genesis + (ulong)random.Next(25))
                .AddMilliseconds(random.Next(3) == 0 ? random.Next(-1, 2) : random.Next(-2_000, 2_000));

            ulong expected = genesis;
            while (spec.TimeOf(expected) < time) expected++;
            Assert.Equal(expected, StreamRange.FirstBlockFrom(spec, time));
        }
    }

    [Fact]
    public async Task Stream_between_times_has_the_blocks_from_the_first_up_to_before_the_second()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        await gateway.FillAsync(1, 10);

        Assert.Equal(["progress 3 4", "3", "4", "end"], await StreamAsync(gateway, $"from={TimeOf(3)}&to={TimeOf(5)}"));
        Assert.Equal(["progress 4 5", "4", "5", "end"], await StreamAsync(gateway, $"from={TimeOf(3, 1)}&to={TimeOf(5, 1)}"));
        Assert.Equal(["progress 4 3", "end"], await StreamAsync(gateway, $"from={TimeOf(3, 1)}&to={TimeOf(3, 2)}"));
        Assert.Equal(["progress 0 1", "0", "1", "end"], await StreamAsync(gateway, "from=1970-01-01&to=0x1"));
        Assert.Equal(["progress 10 10", "10", "end"], await StreamAsync(gateway, "from=0xA&to=latest"));

        using StreamReader future = new(await gateway.Client.GetStreamAsync($"{Chain}/stream?from={TimeOf(9_000_000)}", Token));
        Assert.Equal(9_000_000, (int)JsonNode.Parse((await future.ReadLineAsync(Token))!)!["next"]!);
    }

    [Theory]
    [InlineData(0, 1, 0, false)]   // no block precedes genesis
    [InlineData(100, -1, 5_000, false)]
    [InlineData(100, 0, 0, false)]
    [InlineData(100, 0, 1, true)]
    [InlineData(0, -1, 1, true)]
    [InlineData(0, 5_000, 1, false)]
    public async Task Time_before_genesis_is_valid_only_as_from_on_a_chain_that_begins_at_0(
        ulong genesis, int fromMilliseconds, int toMilliseconds, bool isValid)
    {
        GatewayChain chain = new("other", SpecOf(genesis, [new BlockTime(genesis, 2_000)]));

        (StreamRange? range, _) =
            await StreamRange.ResolveAsync(TimeOf(0, fromMilliseconds), TimeOf(0, toMilliseconds), false, chain, grains: null!);

        Assert.Equal(isValid ? new StreamRange(genesis, genesis, HasTags: true) : null, range);
    }

    [Theory]
    [InlineData("stream?from=1&from=200", "bad-range")]
    [InlineData("blocks?from=1&to=1&to=200", "bad-range")]
    [InlineData("stream?from=2026-01-31&parent=HASH", "bad-parent")]
    [InlineData("blocks/18446744073709551615", "bad-block")]
    public async Task Ambiguous_or_impossible_height_is_rejected(string path, string code)
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();
        path = path.Replace("HASH", TestChain.Right.HashAt(1).ToString(), StringComparison.Ordinal);

        Assert.Equal(code, (string?)(await gateway.GetAsync($"{Chain}/{path}", HttpStatusCode.BadRequest))["code"]);
    }

    [Theory]
    [InlineData("0xa")]
    [InlineData("0,010")]
    [InlineData("latest")]
    public async Task Block_routes_accept_the_heights_of_the_commands(string height)
    {
        TestGateway gateway = await SharedTestGateway.GetFilledAsync();

        foreach (string path in (string[])[$"blocks/{height}?", $"blocks?from={height}&to={height}&"])
            Assert.Equal(10, (int)(await gateway.GetAsync($"{Chain}/{path}format=header"))["number"]!);
    }

    [Fact]
    public async Task Block_by_tag_follows_its_head_and_is_not_cached()
    {
        FakeChainTip tip = new();
        tip.Grow(1, 3);
        await using TestGateway gateway = await TestGateway.OpenAsync(grains: tip.Over, sharesSilo: true);
        JsonNode problem = await gateway.GetAsync($"{Chain}/blocks/finalized", HttpStatusCode.UnprocessableEntity);
        Assert.Equal("no-head", (string?)problem["code"]);

        tip.Grow(4, 5, isFinalized: true);
        tip.Grow(6, 7);

        foreach ((string tag, string number) in ((string, string)[])[("finalized", "5"), ("safe", "5"), ("unsafe", "7")])
        {
            using HttpResponseMessage response = await gateway.Client.GetAsync($"{Chain}/blocks/{tag}", Token);
            Assert.Equal([number], response.Headers.GetValues("OpSync-Block-Number"));
            Assert.True(response.Headers.CacheControl!.NoCache);
        }
    }

    [Fact]
    public async Task Posted_heights_may_be_strings_and_errors_about_streamed_blocks_name_a_stream_that_returns_them()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        await gateway.World.AddAsync(ScriptedPeer.Honest("honest"));
        string anchor = $$"""{"number":"0x122","hash":"{{TestChain.Right.HashAt(290)}}"}""";
        JsonNode range = await gateway.PostAsync(
            "/v1/ranges", $$"""{"chain":"samples","first":"281","last":"0x122","anchor":{{anchor}}}""", HttpStatusCode.Accepted);
        Assert.Equal((281, 290), ((int)range["first"]!, (int)range["last"]!));
        await gateway.CompleteAsync((string)range["id"]!);

        // A stream stores old blocks with this rank.
        await gateway.World.EndAsync(await gateway.World.PostAsync(241, 250, TrustRank.Caller));

        foreach (string path in (string[])["blocks/245?", $"blocks/{TestChain.Right.HashAt(245)}?", "blocks?from=245&to=245&"])
        {
            JsonNode problem = await gateway.GetAsync($"{Chain}/{path}format=header", HttpStatusCode.NotFound);
            string query = Regex.Match((string)problem["detail"]!, $@"Use {Chain}/stream\?([^,]+),").Groups[1].Value;
            Assert.Equal("from=245&to=245&format=header", query);
        }

        Assert.Equal(["245", "end"], await StreamAsync(gateway, "from=245&to=245"));
    }

    private static ChainSpec SpecOf(ulong genesis, BlockTime[] blockTimes) =>
        new(1, new BlockId(genesis, Spec.Genesis.Hash), Spec.GenesisTime, Spec.L1Genesis, Spec.Forks, blockTimes);

    /// <summary>Returns a time with an unescaped + in its offset.</summary>
    private static string TimeOf(ulong number, int milliseconds = 0) =>
        $"{Spec.TimeOf(number).AddMilliseconds(milliseconds).ToOffset(TimeSpan.FromHours(2)):O}";

    /// <summary>Returns the heights of the blocks, and the types of the other records. Omits those that report a wait.</summary>
    private static async Task<string[]> StreamAsync(TestGateway gateway, string query)
    {
        string lines = await gateway.Client.GetStringAsync($"{Chain}/stream?{query}&format=header", Token);
        return
        [
            .. lines.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => JsonNode.Parse(line)!)
                .Where(static record => record["waitsFor"] is null)
                .Select(static record => (string)record["type"]! switch
                {
                    "block" => $"{record["block"]!["number"]}",
                    "progress" => $"progress {record["next"]} {record["to"]}",
                    { } type => type,
                }),
        ];
    }
}
