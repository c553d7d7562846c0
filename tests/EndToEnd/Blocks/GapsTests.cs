using OpSync.Cli;
using OpSync.Cli.Arguments;
using OpSync.Cli.Blocks;
using OpSync.EndToEnd.Kit;
using OpSync.Model;
using OpSync.ProcessKit;
using OpSync.Storage;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Blocks;

/// <summary>Gaps between stored blocks are found and backfilled, and pruning first reports what it deletes.</summary>
[Long]
public sealed class GapsTests(SharedChains chains)
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("", null, "")]
    [InlineData("", 5ul, "")]
    [InlineData("5..9", null, "")]
    [InlineData("5..9,10..12", null, "")]   // adjacent runs that do not link have no gap
    [InlineData("5..9,12..14,20..20", null, "10..11,15..19")]
    [InlineData("5..9,12..14", 1ul, "1..4,10..11")]
    [InlineData("5..9,12..14", 7ul, "10..11")]
    [InlineData("5..9,12..14", 11ul, "11..11")]
    [InlineData("5..9,12..14", 13ul, "")]
    public void Gaps_are_the_missing_heights_between_stored_runs_from_an_optional_first_height(
        string stored, ulong? first, string expected) =>
        Assert.Equal(expected, string.Join(',', Gaps.Between(Runs(stored), first)));

    /// <summary>The genesis block is fetched on demand, which does not imply that the blocks above it are wanted.</summary>
    [Theory]
    [InlineData("0..0,12..14,20..20", null, "15..19")]
    [InlineData("0..0,12..14", 0ul, "1..11")]
    [InlineData("0..1,12..14", null, "2..11")]
    [InlineData("0..0", null, "")]
    public void Isolated_genesis_block_does_not_start_a_gap(string stored, ulong? first, string expected) =>
        Assert.Equal(expected, string.Join(',', Gaps.Between(Runs(stored), first, genesis: 0)));

    [Theory]
    [InlineData("5..9,12..14", 13ul, "6 blocks to delete, from 5 to 12; 2 retained.")]
    [InlineData("5..9,12..14", 5ul, "No block below 5 is stored; all 8 are retained.")]
    [InlineData("5..9", 100ul, "5 blocks to delete, from 5 to 9; 0 retained.")]
    public void Prune_summary_states_the_blocks_to_delete_and_the_number_retained(string stored, ulong below, string expected) =>
        Assert.Equal(expected, PruneCommand.Describe([.. Runs(stored)], below));

    [Full(Part.Program)]
    [Fact]
    public async Task Missing_blocks_are_listed_and_backfilled()
    {
        ServedChain chain = await chains.SmallAsync();
        using TempDirectory temp = new();
        await using (DataDirectory source = DataDirectory.OpenReader(chain.DataDir))
        await using (DataDirectory target = ChainLocation.Find(temp["data"], null, chain.Names[1]).OpenWriter())
        {
            foreach (BlockRange stored in Runs("1..10,21..30,41..50"))
            {
                IReadOnlyList<StoredBlock> blocks = await source.Blocks.ReadAsync(
                    stored, TrustRank.Caller, (int)stored.Count, long.MaxValue, Token);
                await target.Blocks.AppendAsync([.. blocks.Select(static b => new AppendItem(b, TrustRank.Configured))], Token);
            }
        }

        Opsync.Result missing = (await Opsync.RunAsync("blocks", "missing", "--data-dir", temp["data"])).ExpectExit(0);
        Opsync.Result verified = (await Opsync.RunAsync("blocks", "verify", "--data-dir", temp["data"])).ExpectExit(0);
        int filled = await Program.CreateRoot()
            .Parse(["blocks", "fill", "--data-dir", temp["data"], "--peer", chain.Server.Address, "--peer-rate", "1000"])
            .InvokeAsync(cancellationToken: Token);

        Assert.Equal("11..20  10 blocks\n31..40  10 blocks\n", missing.Output);
        Assert.Equal(0, filled);
        Assert.Contains("Not checked: the links between 3 separate runs", verified.Error, StringComparison.Ordinal);
        await using DataDirectory now = DataDirectory.OpenReader(temp["data"]);
        Assert.Equal(
            [new BlockRange(1, 50)],
            (await now.Blocks.GetRunsAsync(BlocksCommand.AllHeights, TrustRank.Configured, Token))
                .Select(static i => i.Range));
    }

    private static IEnumerable<BlockRange> Runs(string text) =>
        text.Split(',', StringSplitOptions.RemoveEmptyEntries).Select(static r => r.Split(".."))
            .Select(static r => new BlockRange(ulong.Parse(r[0], null), ulong.Parse(r[1], null)));
}
