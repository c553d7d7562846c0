using OpSync.Codec.Primitives;
using OpSync.Sync.Chains;
using OpSync.TestKit;

namespace OpSync.Sync.Tests.Modules.Heads.ForkChoice.Derivation;

/// <summary>Replays real sources that serve <c>optimism_safeHeadAtL1Block</c>. Diverged ones prove their dead blocks.</summary>
public sealed class RecordedProofTests
{
    /// <summary>Nodes learn of L1 finality up to this many seconds apart.</summary>
    private const long FinalitySpreadSeconds = 15;

    private static readonly FollowOptions WithGossip = new() { Signer = default(Address) };

    /// <summary>The recording, the trusted node, and the lowest height that the whole replay with gossip must finalize.</summary>
    public static TheoryData<string, string, ulong> Sources => new()
    {
        { "restarts", "source", 448 },
        { "restarts", "plain", 448 },
        { "restarts", "light", 160 },
        { "slow-batches", "source", 414 },
        { "slow-batches", "light", 123 },
        { "slow-batches", "outdated", 220 },
        { "missed-jovian", "source", 281 },
        { "replaced-block", "supernode", 316 },
        { "replaced-block", "plain", 0 },
        { "supernode-cold-start", "supernode", 272 },
        { "alt-da", "sequencer", 201 },

        // It has no safe head database. It reports 97 as finalized below a safe 99 that it derived from finalized L1 blocks.
        // It reports 100 and 103 only as both safe and finalized, like marks, and then stops.
        { "late-source", "source", 97 },
    };

    [Long]
    [Theory]
    [MemberData(nameof(Sources))]
    public void Replay_finalizes_no_dead_block_and_none_before_the_sequencer(string name, string node, ulong finalizedMin)
    {
        SyncStatusRecording recording = Load(name);
        var sequencer = recording.Polls.FindAll(static p => p.Node == "sequencer");
        ulong? reached = null;
        foreach (FollowOptions options in (FollowOptions[])[new(), WithGossip])
        {
            for (int start = 0; start < recording.Polls.Count; start += Rounds.Of(131, 3))
            {
                string replay = $"From poll {start} with signer '{options.Signer}'";
                BlockId? checkedBlock = null;
                BlockId? last = RecordedSourceTests.Replay(recording, name, node, options, start, (follower, time) =>
                {
                    if (follower.Heads.Finalized?.Id is not { } block || block == checkedBlock) return;
                    checkedBlock = block;
                    bool isDue = sequencer.Exists(
                        p => p.Time <= time + FinalitySpreadSeconds && p.Status.FinalizedL2.Id.Number >= block.Number);
                    Assert.True(isDue && recording.IsCanonical(block), $"{replay}, {block} is finalized at {time}.");
                });
                if (start == 0 && options.Signer is not null) reached = last?.Number;
            }
        }

        Assert.True(reached >= finalizedMin, $"The replay ends at finalized block {reached}.");
    }

    /// <summary>The source finalizes no other block for 3 minutes, which stand for the 5 hours between two batches.</summary>
    [Theory]
    [InlineData("slow-batches", "source", 255, 123UL)]
    [InlineData("restarts", "plain", 600, 271UL)]
    public void Start_between_two_batches_finalizes_within_30_seconds(string name, string node, int second, ulong finalized)
    {
        SyncStatusRecording recording = Load(name);
        long startedAt = recording.Polls[0].Time + second;
        recording.Polls.RemoveAll(p => p.Time < startedAt || p.Time > startedAt + 30);

        Assert.Equal(finalized, RecordedSourceTests.Replay(recording, name, node, WithGossip, 0)?.Number);
    }

    private static SyncStatusRecording Load(string name) => name switch
    {
        "slow-batches" => new(name, window: 150, folder: "safe-head"),
        "missed-jovian" => new(name, window: 30, folder: "safe-head"),
        "alt-da" => new(name, window: 100, folder: "safe-head", altDaWindow: 200),
        "late-source" => new(name, window: 3_600),
        _ => new(name, window: 3_600, folder: "safe-head"),
    };
}
