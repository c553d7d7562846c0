using System.Globalization;
using OpSync.Codec.OpStack;

namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>The sync status of a chain, with a human-readable reason.</summary>
/// <remarks>Based only on verified blocks, their timestamps and our clock, never on heights that peers claim.</remarks>
/// <param name="Text">The reason and the suggested action; may be empty.</param>
internal readonly record struct FollowStatus(FollowState State, string Text)
{
    /// <summary>Part of <see cref="Text"/> when the inputs work but report no new block.</summary>
    public const string HaltedText = " No newer block has arrived, so the chain may have halted.";

    /// <summary>Maximum age of the latest stored block for the chain to be live.</summary>
    private static readonly TimeSpan LiveAge = TimeSpan.FromSeconds(10);

    /// <summary>The same limit in blocks, for slow chains.</summary>
    private const ulong LiveBlocks = 5;

    /// <param name="tracker">The recent arrival times of blocks.</param>
    /// <param name="isGossiping">True if there is a gossip peer.</param>
    /// <param name="isSourceResponding">True if the trusted source answers.</param>
    /// <param name="hasSource">True if there is a trusted source, which may not answer.</param>
    /// <param name="outage">The reason why no new blocks can arrive regardless of peers; or null.</param>
    public static FollowStatus Evaluate(
        ChainSpec chain, ChainHeads heads, CatchUpDetector tracker,
        bool isGossiping, bool isSourceResponding, DateTimeOffset now,
        bool hasSource = false, string? outage = null)
    {
        string silence = outage is null ? ExplainSilence(isGossiping || isSourceResponding, hasSource) : $" {outage}";
        string height = ExplainImpossibleHeight(chain, heads);
        if (heads.Unsafe is not { } head)
            return new(FollowState.Waiting, "No trusted block has been received yet." + height + silence);
        if (heads.ForkChoice?.Divergence.ConflictingSafe is { } conflicting)
        {
            return new(
                FollowState.Behind,
                $"The trusted source reports the safe block {conflicting}, which contradicts the finalized block "
                    + $"{heads.Finalized?.Id}. If the source is right, start with a new data directory.");
        }

        if (heads.Obstacle is { } obstacle)
        {
            string rank = obstacle.Existing.Rank.ToString().ToLowerInvariant();
            return new(
                FollowState.Behind,
                $"The tip descends from {obstacle.Wanted}, but {obstacle.Existing.Hash} of rank {rank} is canonical there. "
                    + "If the tip is right, request a range anchored at the first of these blocks, with an admin token.");
        }

        ulong contiguous = heads.ContiguousHead?.Number ?? 0;
        TimeSpan age = now - chain.TimeOf(contiguous);
        bool isRecent = heads.ContiguousHead is not null && (age <= LiveAge || now < chain.TimeOf(contiguous + LiveBlocks + 1));
        if (isRecent) return new(FollowState.Live, "");
        if (heads.ContiguousHead != head.Id)
        {
            string missing = heads.Missing switch
            {
                0 => "Blocks are",
                1 => "One block is",
                var count => $"{count} blocks are",
            };
            return new(FollowState.Behind, $"{missing} missing up to block {head.Id.Number}.");
        }

        ulong expected = chain.ExpectedNumberAt((ulong)Math.Max(0, now.ToUnixTimeSeconds())) ?? contiguous;
        string old = string.Create(CultureInfo.InvariantCulture,
            $"The latest block is {Describe(age)} old; by its block time, the chain should be at {expected}.");
        string cause = ExplainStall(heads, isSourceDown: hasSource && !isSourceResponding);
        return silence.Length == 0 && tracker.IsCaughtUp(now)
            ? new(FollowState.CaughtUp, old + cause)
            : new(FollowState.Behind, old + height + silence);
    }

    /// <summary>The gossip peers may depend on a source that is down, so their silence does not indicate a halt then.</summary>
    private static string ExplainStall(ChainHeads heads, bool isSourceDown)
    {
        if (heads.ForkChoice?.Blocking is not null) return "";
        return isSourceDown ? " No newer block has arrived by gossip." : HaltedText;
    }

    private static string ExplainSilence(bool hasInput, bool hasSource)
    {
        if (hasInput) return "";
        return hasSource
            ? " No peer is gossiping new blocks."
            : " No peer is gossiping new blocks: add peers of this chain, or run 'opsync peers list' to see why they fail.";
    }

    private static string ExplainImpossibleHeight(ChainSpec chain, ChainHeads heads)
    {
        if (heads.Impossible is not var (number, highest)) return "";
        string advice = chain.Network is { } name
            ? $"if the built-in config of {name} is outdated, pass --rollup FILE."
            : "check the genesis and block time in the rollup config.";
        return $" Block {number} is too high for its timestamp, which allows at most {highest}: {advice}";
    }

    private static string Describe(TimeSpan age) => age switch
    {
        { TotalMinutes: < 2 } => string.Create(CultureInfo.InvariantCulture, $"{age.TotalSeconds:0} s"),
        { TotalHours: < 2 } => string.Create(CultureInfo.InvariantCulture, $"{age.TotalMinutes:0} min"),
        _ => string.Create(CultureInfo.InvariantCulture, $"{age.TotalHours:0} h"),
    };
}
