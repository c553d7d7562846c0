using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Demo;
using OpSync.Demo.Samples;
using OpSync.Model;
using OpSync.Silo.Serving;
using OpSync.Storage;
using Xunit;

namespace OpSync.EndToEnd.Kit;

/// <summary>
/// A sequencer that the test advances block by block. Like op-node, it serves only its current branch, by number.
/// </summary>
internal sealed class ReorgingSequencer : IAsyncDisposable
{
    private readonly SampleChainOptions _options;
    private readonly ChainSpec _chain;
    private readonly DataDirectory _directory;
    private readonly SampleSequencer _key;
    private ServeNode _node = null!;
    private SampleChain _branch;
    private ulong _reorgs;

    private ReorgingSequencer(string directory, ulong past)
    {
        _options = new SampleChainOptions
        {
            Profile = SampleProfile.Small,
            GenesisTime = (ulong)TimeProvider.System.GetUtcNow().ToUnixTimeSeconds() - past,
            BlockMilliseconds = 1_000,
        };
        _branch = new SampleChain(_options);
        _chain = _branch.Spec;
        _key = new SampleSequencer(_chain.ChainId);
        _directory = DataDirectory.OpenWriter(Path.Combine(directory, "sequencer"), ChainIdentity.Of(_chain));
        string rollup = Path.Combine(directory, "rollup.json");
        File.WriteAllBytes(rollup, RollupConfig.Write(_chain));
        Arguments = ["--rollup", rollup, "--signer", $"{_key.Address}"];
    }

    /// <summary>The arguments with which a service follows this sequencer.</summary>
    public string[] Arguments { get; private set; }

    public BlockId Head { get; private set; }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <param name="past">Number of blocks that exist at startup.</param>
    public static async Task<ReorgingSequencer> StartAsync(string directory, ulong past)
    {
        ReorgingSequencer made = new(directory, past);
        made._node = await DemoPeer.ServeAsync(
            made._chain, made._directory.Blocks, inBulk: false, new DemoSequencer.AcceptAllGossipHandler(made._chain), Token);
        foreach (PayloadVersion version in BlockTopic.Versions)
            made._node.Gossip!.Subscribe(BlockTopic.Name(made._chain.ChainId, version));
        made.Arguments = [.. made.Arguments, "--peer", $"{made._node.Addresses[0]}"];
        await made.PublishAsync(1, past, gossiped: 0);
        return made;
    }

    /// <summary>Produces the blocks that are due, and gossips the latest 10. Peers reject old blocks.</summary>
    public async Task AdvanceAsync()
    {
        ulong due = _chain.ExpectedNumberAt((ulong)TimeProvider.System.GetUtcNow().ToUnixTimeSeconds()) ?? 0;
        if (due > Head.Number) await PublishAsync(Head.Number + 1, due, gossiped: 10);
    }

    /// <summary>Replaces the blocks from a height on.</summary>
    /// <param name="first">The first replaced height. It must not be above that of an earlier reorg.</param>
    /// <param name="firstServed">The lowest replacement that peers can fetch.</param>
    /// <param name="gossiped">Number of replacements to gossip, counted from the head.</param>
    public async Task ReorgAsync(ulong first, ulong firstServed, int gossiped)
    {
        _branch = new SampleChain(_options with { SplitAt = first, SplitSeed = _options.Seed + ++_reorgs });
        await _directory.Blocks.LowerRankAsync(new BlockRange(first, Head.Number), TrustRank.None, Token);
        await PublishAsync(firstServed, Head.Number, gossiped);
    }

    public async ValueTask DisposeAsync()
    {
        await _node.DisposeAsync();
        await _directory.DisposeAsync();
        _key.Dispose();
    }

    private async Task PublishAsync(ulong first, ulong last, int gossiped)
    {
        SampleBlock[] blocks = [.. _branch.Blocks(last).Where(b => b.Facts.Number >= first)];
        BlockId[] ids = [.. blocks.Select(static b => b.Facts.Id)];
        await _directory.Blocks.AppendAsync([.. blocks.Select(b => DemoSequencer.Sign(b, _key))], Token);
        Assert.True(await _directory.Blocks.SetCanonicalAsync(ids, TrustRank.Signed, Token));
        Head = ids[^1];
        foreach (SampleBlock block in blocks.TakeLast(gossiped))
            await _node.Gossip!.PublishAsync(BlockTopic.Name(_chain.ChainId, block.Facts.Version), _key.ToMessage(block), Token);
    }
}
