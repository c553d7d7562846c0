using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using OpSync.Codec.OpStack;
using OpSync.Demo.Samples;
using OpSync.Model;
using OpSync.ProcessKit;
using OpSync.SimulationKit.Fleet;
using OpSync.Storage;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Fleet;

/// <summary>Blocks that an earlier process stored and that have since been reorged out.</summary>
public sealed class OneChainTests : IDisposable
{
    private const ulong Stored = 40, Split = 21;

    private readonly TempDirectory _directory = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string Data => Path.Combine(_directory.Path, "service");

    public void Dispose() => _directory.Dispose();

    [Full(Part.Program)]
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [InProcess]
    public async Task Blocks_stored_before_a_sequencer_reorg_are_replaced_in_the_store_and_the_client(bool isAnchored)
    {
        Sequencer after;
        string[] pace = ["--blocks", $"{Stored}", "--block-ms", "1000"];
        await using (Sequencer before = await Sequencer.StartAsync(_directory.Path, pace))
        {
            string[] trusted = isAnchored ? ["--anchor", $"{Stored}:{await HashAsync(before.Data, Stored)}"] : [];
            (await Opsync.RunAsync(
                ["sync", "--rollup", before.Rollup, "--peer", before.Address, "--signer", before.Signer, "--first", "1",
                "--last", $"{Stored}", .. trusted,
                "--data-dir", Path.Combine(Data, $"{SampleChainOptions.DefaultChainId}")])).ExpectExit(0);
            after = await before.GoBackAsync(Split);
        }

        await using (after)
        await using (ScriptedEngine engine = await StartClientAsync(after.Rollup))
        await using (Service service = await after.FollowAsync(
            Data, "--set", "chains[0].follow.depth=all", "--engine", $"{engine.Url}", "--engine-jwt", await SecretAsync(engine)))
        {
            // The previous process may have stored a few more blocks than requested, so the count alone proves nothing.
            string taken = await HashAsync(after.Data, Split);
            await TestTime.UntilAsync(
                () => HashAsync(service, Split), hash => hash == taken, hash => $"{hash} stands at height {Split}, not {taken}");
            await TestTime.UntilAsync(
                () => ChainAsync(service),
                static chain => (int?)chain["stored"]?["number"] is { } top && top > (int)Stored && (int)chain["blocks"]! == top
                    && (int)chain["missing"]! == 0,
                static chain => chain.ToJsonString());
            for (ulong height = 1; height <= Stored + 1; height++)
                Assert.Equal((height, await HashAsync(after.Data, height)), (height, await HashAsync(service, height)));

            // The client's head was the tip of the non-canonical branch.
            await TestTime.UntilAsync(
                async () => engine.Head > Stored && $"{engine.Model.At(Split)?.Hash}" == taken && await IsAtTipAsync(service),
                static isThere => isThere, _ => $"The client is at {engine.Model.Head}.");
            Assert.Empty(engine.Model.Mistakes);
        }
    }

    /// <summary>There is no signer or trusted source, so the operator's anchors are the only trust input.</summary>
    [Full(Part.Program)]
    [Fact]
    public async Task Operator_anchor_on_another_branch_also_replaces_stored_blocks_below_the_requested_range()
    {
        const ulong first = 30, last = 60;
        Sequencer after;
        string[] pace = ["--blocks", $"{last}", "--block-ms", "1000"];
        await using Sequencer before = await Sequencer.StartAsync(_directory.Path, pace);
        await using Service service = await Service.StartAsync(
            "--rollup", before.Rollup, "--peer", before.Address, "--data-dir", Data);
        await OrderAsync(1, Stored, before);
        after = await before.GoBackAsync(Split);
        await using (after)
        {
            (await Opsync.RunAsync("peers", "add", after.Address, "--gateway", service.Address)).ExpectExit(0);
            await OrderAsync(first, last, after);
            string lowest = await HashAsync(after.Data, Split);
            await TestTime.UntilAsync(
                () => HashAsync(service, Split), hash => hash == lowest,
                hash => $"{hash} stands at height {Split}, not {lowest}");
            for (ulong height = 1; height <= last; height++)
                Assert.Equal((height, await HashAsync(after.Data, height)), (height, await HashAsync(service, height)));
            await TestTime.UntilAsync(
                () => service.Http.GetStringAsync("/metrics", Token),
                static text => Regex.IsMatch(text, @"\nopsync_chain_reorgs_total\{.*\} [1-9]"),
                static _ => "No reorg is counted.");

            // A higher block of equal trust rank is kept, and the error explains why.
            Opsync.Result refused = await Opsync.RunAsync(
                "sync", "--first", "1", "--last", $"{Stored}", "--anchor", $"{Stored}:{await HashAsync(before.Data, Stored)}",
                "--gateway", service.Address);
            Assert.NotEqual(0, refused.ExitCode);
            Assert.Contains($"{last}", refused.Error, StringComparison.Ordinal);
        }

        async Task OrderAsync(ulong from, ulong to, Sequencer of)
        {
            string range = await service.PostRangeAsync(from, to, await HashAsync(of.Data, to));
            JsonNode end = await service.UntilAsync(range, static r => (string?)r["state"] is "complete" or "failed");
            Assert.Equal("complete", (string?)end["state"]);
        }
    }

    /// <summary>Starts an execution client that has all blocks in the directory.</summary>
    private async Task<ScriptedEngine> StartClientAsync(string rollup)
    {
        Assert.True(RollupConfig.TryRead(await File.ReadAllBytesAsync(rollup, Token), out ChainSpec? chain, out _));
        ScriptedEngine engine = new(chain, kind: ClientKind.Reth);
        await using DataDirectory data = DataDirectory.OpenReader(
            Path.Combine(Data, $"{SampleChainOptions.DefaultChainId}"));
        foreach (StoredBlock block in await data.Blocks.ReadAsync(
            new BlockRange(1, Stored), TrustRank.Caller, (int)Stored, long.MaxValue, Token))
        {
            engine.Model.NewPayload(block.Id, block.ParentHash);
            engine.Model.Choose(block.Id, null, null);
        }

        Assert.Equal(Stored, engine.Head);
        return engine;
    }

    private async Task<string> SecretAsync(ScriptedEngine engine)
    {
        string file = Path.Combine(_directory.Path, "jwt.hex");
        await File.WriteAllTextAsync(file, Convert.ToHexStringLower(engine.JwtSecret), Token);
        return file;
    }

    private static async Task<bool> IsAtTipAsync(Service service) =>
        (string?)(await service.GetAsync("/v1/nodes"))["items"]![0]!["state"] == "atTip";

    private static async Task<JsonNode> ChainAsync(Service service) =>
        (await service.GetAsync("/v1/chains"))["items"]![0]!;

    /// <summary>Returns the canonical block's hash, or an empty string if there is none.</summary>
    private static async Task<string> HashAsync(Service service, ulong height)
    {
        using HttpResponseMessage answer = await service.Http.GetAsync(
            $"/v1/chains/{SampleChainOptions.DefaultChainId}/blocks/{height}?format=header", Token);
        return answer.IsSuccessStatusCode ? (string)(await answer.Content.ReadFromJsonAsync<JsonNode>(Token))!["hash"]! : "";
    }

    private static async Task<string> HashAsync(string directory, ulong height)
    {
        await using DataDirectory data = DataDirectory.OpenReader(directory);
        return (await data.Blocks.GetCanonicalAsync(height, Token))!.Value.Hash.ToString();
    }
}
