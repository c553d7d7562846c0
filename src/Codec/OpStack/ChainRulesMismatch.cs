using System.Text.Json;
using OpSync.Codec.Primitives;

namespace OpSync.Codec.OpStack;

/// <summary>How a block deviates from the configured chain rules.</summary>
public enum ChainRulesMismatchKind : byte
{
    /// <summary>Its layout is that of a later fork than the rules have at its height.</summary>
    NewerFork = 1,

    /// <summary>Its layout is that of an earlier fork than the rules have at its height.</summary>
    OlderFork = 2,

    /// <summary>
    /// Its timestamp differs from the one that the rules assign to its height, and so does its payload version.
    /// </summary>
    OtherTime = 3,

    /// <summary>Its payload version is newer than any that this release supports.</summary>
    UnknownFork = 4,
}

/// <summary>
/// A block that is valid except that it violates the locally configured chain rules. Either the sender is malicious or the rules
/// are wrong.
/// </summary>
/// <param name="Kind">The kind of mismatch.</param>
/// <param name="Hash">Its hash, computed with its own payload version; zero if that version is unknown.</param>
/// <param name="Fork">The hardfork in dispute: the first one that uses the later of the two payload versions.</param>
/// <param name="IsForkSet">Whether the rules schedule that hardfork.</param>
/// <param name="Time">Its Unix timestamp in seconds; 0 if the payload version is unknown.</param>
/// <param name="TimeExpected">The timestamp that the rules assign to its height.</param>
/// <param name="BlockTime">The block time in milliseconds that would explain <paramref name="Time"/>; 0 if there is none.</param>
public readonly record struct ChainRulesMismatch(
    ChainRulesMismatchKind Kind, ulong Number, Hash32 Hash, Fork Fork,
    bool IsForkSet, ulong Time, ulong TimeExpected, ulong BlockTime)
{
    /// <summary>The key of <see cref="Fork"/> in a rollup configuration.</summary>
    public string ForkKey => JsonNamingPolicy.SnakeCaseLower.ConvertName($"{Fork}Time");
}
