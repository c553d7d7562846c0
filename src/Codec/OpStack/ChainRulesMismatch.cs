using System.Text.Json;
using OpSync.Codec.Primitives;

namespace OpSync.Codec.OpStack;

/// <summary>How an answer leaves the rules of the chain.</summary>
public enum ChainRulesMismatchKind : byte
{
    /// <summary>Its layout is that of a later fork than the rules have at its height.</summary>
    NewerFork = 1,

    /// <summary>Its layout is that of an earlier fork than the rules have at its height.</summary>
    OlderFork = 2,

    /// <summary>Its timestamp is another than the rules give its height, and so is its layout.</summary>
    OtherTime = 3,

    /// <summary>No layout that this program knows: later than all of them.</summary>
    UnknownFork = 4,
}

/// <summary>A block in which only one thing is wrong: the rules of the chain, as configured here, do not admit it. Either its sender lies,
/// or the rules are wrong.</summary>
/// <param name="Kind">What is wrong with it.</param>
/// <param name="Hash">Its hash, worked out by its own layout; zero where that is unknown.</param>
/// <param name="Fork">The fork on which the block and the rules disagree: the first one with the later layout of the two.</param>
/// <param name="IsForkSet">Whether the rules have a time for that fork.</param>
/// <param name="Time">Its timestamp, seconds since 1970; 0 where the layout is unknown.</param>
/// <param name="TimeExpected">The timestamp that the rules give its height.</param>
/// <param name="BlockTime">The block time in milliseconds by which <paramref name="Time"/> would be right; 0 if there is none.</param>
public readonly record struct ChainRulesMismatch(
    ChainRulesMismatchKind Kind, ulong Number, Hash32 Hash, Fork Fork, bool IsForkSet, ulong Time, ulong TimeExpected, ulong BlockTime)
{
    /// <summary>The key of <see cref="Fork"/> in a rollup configuration.</summary>
    public string ForkKey => JsonNamingPolicy.SnakeCaseLower.ConvertName($"{Fork}Time");
}
