using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.SimulationKit;
using OpSync.SimulationKit.Following;

namespace OpSync.Grains.Tests.Profiles;

/// <summary>A chain without reorgs and its L1, as functions of time. Blocks are created when they are first needed.</summary>
internal sealed class ProfileChain
{
    /// <summary>Ethereum finalizes one epoch at a time.</summary>
    public static readonly TimeSpan Epoch = TimeSpan.FromSeconds(384);

    /// <summary>Age of a batch's last block when L1 includes the batch.</summary>
    private static readonly TimeSpan InclusionDelay = TimeSpan.FromSeconds(24);

    private readonly SimChain _l1Hashes = new(1, static _ => 0);
    private readonly SimChain _hashes;
    private readonly Dictionary<Hash32, ulong> _numbers = [];
    private readonly DateTimeOffset _firstBatchAt;

    /// <param name="start">A time halfway between two batches.</param>
    public ProfileChain(ChainProfile profile, DateTimeOffset start)
    {
        Profile = profile;
        Spec = profile.CreateSpec(start);
        Tree = new BlockTree(Spec);
        _hashes = new SimChain(Spec.ChainId, static _ => 0);
        _firstBatchAt = start + (profile.BatchInterval / 2);
    }

    public ChainProfile Profile { get; }

    public ChainSpec Spec { get; }

    public BlockTree Tree { get; }

    public DateTimeOffset? BatcherStoppedAt { get; set; }

    public DateTimeOffset? L1FinalityStoppedAt { get; set; }

    public ulong TipAt(DateTimeOffset time) => Profile.BlocksIn(time - Spec.TimeOf(0));

    public ulong SafeAt(DateTimeOffset time) =>
        TipAt(RoundDown(Earlier(time, BatcherStoppedAt), Profile.BatchInterval) - InclusionDelay);

    public ulong FinalizedAt(DateTimeOffset time) =>
        SafeAt(FinalizedL1Time(time) - (Profile.L1BlockTime * Profile.ChallengeWindow));

    public DateTimeOffset FinalizedL1Time(DateTimeOffset time) =>
        RoundDown(Earlier(time, L1FinalityStoppedAt) - Profile.L1FinalityDelay, Epoch);

    public L1BlockRef L1BlockAt(DateTimeOffset time)
    {
        ulong number = (ulong)((time - Spec.TimeOf(0)).Ticks / Profile.L1BlockTime.Ticks);
        ulong timestamp = Spec.GenesisTime + (number * (ulong)Profile.L1BlockTime.TotalSeconds);
        return new L1BlockRef(_l1Hashes.IdAt(number), _l1Hashes.Parent(number), timestamp);
    }

    public L2BlockRef Block(ulong number)
    {
        BlockId origin = L1BlockAt(Spec.TimeOf(number)).Id;
        L2BlockRef block = new(_hashes.IdAt(number), _hashes.Parent(number), Spec.TimestampOf(number), origin, 0);
        Tree.Add(block);
        _numbers[block.ParentHash] = number - 1;
        return block;
    }

    public L2BlockRef Block(Hash32 hash) => Tree.Find(hash) ?? Block(_numbers[hash]);

    private static DateTimeOffset Earlier(DateTimeOffset time, DateTimeOffset? limit) => limit < time ? limit.Value : time;

    private DateTimeOffset RoundDown(DateTimeOffset time, TimeSpan period) =>
        _firstBatchAt + (period * Math.Floor((time - _firstBatchAt) / period));
}
