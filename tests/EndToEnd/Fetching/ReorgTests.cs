using System.Text.Json.Nodes;
using OpSync.EndToEnd.Kit;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Fetching;

/// <summary>A service that follows a sequencer through reorgs, with one peer and no trusted source.</summary>
[InProcess]
public sealed class ReorgTests
{
    /// <summary>
    /// The first branch's range ends below the old head, and the second branch is known only down to that head, so no stored link
    /// shows that the range is obsolete. It must be replaced because it is stuck, although it has stored blocks.
    /// </summary>
    [Long]
    [Fact]
    public async Task Second_reorg_while_the_first_branch_is_partly_fetched_leaves_no_gap()
    {
        using TempDirectory directory = new();
        await using ReorgingSequencer sequencer = await ReorgingSequencer.StartAsync(directory.Path, past: 100);
        await using Service service = await Service.StartAsync(
        [
            .. sequencer.Arguments, "--data-dir", Path.Combine(directory.Path, "service"), "--p2p-peer-rate", "200",
            "--set", "chains[0].follow.depth=200",
        ]);
        await UntilAsync("/v1/chains", IsAtTip);

        // The peer serves only a part of the first branch, so the second reorg always interrupts its backfill.
        ulong top = sequencer.Head.Number, fork = top - 59, firstServed = top - 30;
        await sequencer.ReorgAsync(fork, firstServed, gossiped: 10);
        await UntilAsync("/v1/ranges?own=true", range =>
            (ulong)range["last"]! < firstServed || ((ulong)range["last"]! <= top - 10 && (int)range["stored"]! > 0));

        await sequencer.ReorgAsync(fork - 1, firstServed: fork - 1, gossiped: 0);
        await UntilAsync("/v1/chains", IsAtTip);

        bool IsAtTip(JsonNode chain) =>
            (string?)chain["stored"]?["hash"] == $"{sequencer.Head.Hash}" && (int?)chain["missing"] == 0;

        Task UntilAsync(string path, Func<JsonNode, bool> condition) => TestTime.UntilAsync(
            async () =>
            {
                await sequencer.AdvanceAsync();
                return (await service.GetAsync(path))["items"]!;
            },
            items => items.AsArray().Any(item => condition(item!)), static items => items.ToJsonString());
    }
}
