using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Modules.Heads.SourceReports;
using OpSync.SimulationKit.Following;
using OpSync.Sync.Chains;
using OpSync.TestKit;

namespace OpSync.Sync.Tests.Modules.Heads.ForkChoice.Derivation;

/// <summary>Replays real sources, healthy and diverged. Only kona-node's rollup config is compared.</summary>
public sealed class RecordedSourceTests
{
    private const string Kona = "missed-lagoon-kona";
    private const string Interop = "replaced-block";
    private const string Pool = "supernode-pool";
    private const string SlowBatches = "slow-batches";
    private const string AltDa = "alt-da";
    private const string LightSource = "light-source";
    private const string SlowRestart = "slow-restart";
    private const ulong KonaHardfork = 80;

    /// <summary>The recording, the trusted node, and the lowest height that the whole replay must finalize.</summary>
    public static TheoryData<string, string, ulong> Sources => new()
    {
        { "missed-lagoon", "source", 140 },
        { "missed-jovian", "source", 140 },
        { Kona, "source", 0 },
        { Interop, "supernode", 186 },
        { Interop, "plain", 0 },
        { SlowBatches, "source", 394 },
        { SlowBatches, "light", 23 },
        { SlowBatches, "outdated", 116 },
        { AltDa, "sequencer", 151 },
        { Pool, "supernode", 113 },
        { Pool, "pool", 0 },   // behind proxyd and without sourceKind, it counts as an op-node
        { Pool, "light", 0 },
        { SlowRestart, "source", 256 },
    };

    /// <summary>Each replay starts at another poll, so the time grows with the square of a recording's length.</summary>
    [Long]
    [Theory]
    [MemberData(nameof(Sources))]
    public void Replay_finalizes_no_dead_block_and_resumes_after_the_repair(string name, string node, ulong finalizedMin) =>
        AssertReplays(
            name, node, finalizedMin, stride: name is SlowBatches or AltDa or Pool ? Rounds.Of(61, 3) : Rounds.Of(7, 1));

    [Fact]
    public void Replay_without_the_proof_finalizes_a_dead_block()
    {
        SyncStatusRecording recording = Load("missed-lagoon");
        BlockId? finalized =
            Replay(recording, "missed-lagoon", "source", new FollowOptions { Finality = FinalityMode.Source }, 0);
        Assert.False(recording.IsCanonical(finalized!.Value));
    }

    [Theory]
    [InlineData(SlowBatches, "source", 468UL)]
    [InlineData(SlowBatches, "light", 468UL)]
    [InlineData(AltDa, "sequencer", 247UL)]
    public void Replay_with_gossip_reaches_the_finalized_block_of_a_healthy_source(string name, string node, ulong finalized) =>
        Assert.Equal(finalized, Replay(Load(name), name, node, new FollowOptions { Signer = default(Address) }, 0)?.Number);

    /// <summary>Block 132 is the mark of execution-layer sync. Nothing above block 115 is batched.</summary>
    [Theory]
    [InlineData("light", true)]
    [InlineData("light", false)]
    [InlineData("upstream", true)]
    [InlineData("upstream", false)]
    public void Mark_that_a_source_reports_as_safe_before_it_is_finalized_is_not_finalized(string node, bool hasGossip)
    {
        SyncStatusRecording recording = Load(LightSource);
        FollowOptions options = new() { Signer = hasGossip ? default(Address) : null };
        for (int start = 0; start < recording.Polls.Count; start++)
            Assert.InRange(Replay(recording, LightSource, node, options, start)?.Number ?? 0, 0UL, 115UL);
    }

    /// <summary>The source restarts at second 155, and has derived its safe head again at second 297.</summary>
    [Theory]
    [InlineData(true, null)]
    [InlineData(false, null)]
    [InlineData(true, 152)]
    [InlineData(true, 170)]
    [InlineData(false, 230)]
    public void Slow_restart_of_the_source_lowers_no_safe_head(bool hasGossip, int? restartSecond)
    {
        SyncStatusRecording recording = Load(SlowRestart);
        FollowOptions options = new() { Signer = hasGossip ? default(Address) : null };
        long? restartAt = recording.Polls[0].Time + restartSecond;
        List<ulong> safe = [];
        Replay(recording, SlowRestart, "source", options, 0, (follower, time) =>
        {
            safe.Add(follower.Heads.Safe?.Id.Number ?? 0);
            if (restartAt is null || time < restartAt) return;
            restartAt = null;
            follower.Start(options, (Instant)DateTimeOffset.FromUnixTimeSeconds(time), "source");
        });
        Assert.Equal(safe.Order(), safe);
        Assert.Equal(329UL, safe[^1]);
    }

    private static SyncStatusRecording Load(string name) => name switch
    {
        Interop or LightSource or SlowRestart => new(name, window: 3_600),
        Pool => new(name, window: 3_600, reference: "pool"),
        SlowBatches => new(name, window: 150),
        AltDa => new(name, window: 100),
        _ => new(name, window: 30),
    };

    private static void AssertReplays(string name, string node, ulong finalizedMin, int stride)
    {
        SyncStatusRecording recording = Load(name);
        foreach (FollowOptions options in (FollowOptions[])[new(), new() { Signer = default(Address) }])
        {
            for (int start = 0; start < recording.Polls.Count; start += stride)
            {
                BlockId? finalized = Replay(recording, name, node, options, start);
                string replay = $"From poll {start} with signer '{options.Signer}', {finalized} is finalized.";
                Assert.True(finalized is null || recording.IsCanonical(finalized.Value), replay);
                Assert.True(start > 0 || finalized?.Number >= finalizedMin, replay);
            }
        }
    }

    /// <param name="afterPoll">Receives the follower and the Unix time after each poll of the source.</param>
    /// <returns>The finalized head at the end.</returns>
    internal static BlockId? Replay(
        SyncStatusRecording recording, string name, string source, FollowOptions options, int start,
        Action<Follower, long>? afterPoll = null)
    {
        ChainSpec chain = recording.Tree.Chain;
        Follower follower = new(recording.Tree, recording.Tree.Find);
        foreach ((L2BlockRef block, BlockContent content) in recording.Blocks) follower.SetContent(block.Id.Hash, content);
        long startedAt = recording.Polls[start].Time;
        follower.Start(options, (Instant)DateTimeOffset.FromUnixTimeSeconds(startedAt), source);
        foreach ((long time, string node, SyncStatus status, SafeHeadRecord? proof) in recording.Polls.Skip(start))
        {
            Instant now = (Instant)DateTimeOffset.FromUnixTimeSeconds(time);
            if (node == "sequencer" && options.Signer is not null && recording.Tree.Find(status.UnsafeL2.Id.Hash) is { } signed)
                follower.ReceiveGossip(signed, now);
            if (node != source) continue;

            // kona-node is seen with its old rollup config, and then upgraded with its database.
            ulong hardfork = chain.TimestampOf(KonaHardfork);
            bool isOutdated = name == Kona && time < Math.Max(startedAt + 10, (long)hardfork + 30);
            SourceHeads heads = SourceHeads.From(status, chain) with
            {
                Proof = proof,
                IsSupernode = node == "supernode",
                HasInterop = name is Interop or Pool,
                SkipsParentCheck = name == Kona,
                TrustedBefore = isOutdated ? hardfork : null,
            };
            follower.Reconciler.Sources.OnResponse(source, heads, now);
            follower.Tick(now);
            afterPoll?.Invoke(follower, time);
        }

        return follower.Heads.Finalized?.Id;
    }
}
