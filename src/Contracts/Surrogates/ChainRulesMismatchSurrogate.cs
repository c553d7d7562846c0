using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Contracts.Surrogates;

/// <summary>A block that violates the configured chain rules.</summary>
[GenerateSerializer, Immutable, Alias("opsync.rules-gap")]
public struct ChainRulesMismatchSurrogate
{
    /// <summary>What is wrong with it: a value of <c>ChainRulesMismatchKind</c>.</summary>
    [Id(0)] public byte Kind;

    /// <summary>Height.</summary>
    [Id(1)] public ulong Number;

    /// <summary>Block hash computed from the block's own layout, or zero.</summary>
    [Id(2)] public Hash32 Hash;

    /// <summary>The hardfork on which the block and the rules disagree: a value of <c>Fork</c>.</summary>
    [Id(3)] public byte Fork;

    /// <summary>Whether the rules define an activation time for that hardfork.</summary>
    [Id(4)] public bool IsForkSet;

    /// <summary>Timestamp of the block.</summary>
    [Id(5)] public ulong Time;

    /// <summary>Timestamp that the rules require.</summary>
    [Id(6)] public ulong TimeExpected;

    /// <summary>Block time in milliseconds that would explain the timestamp, or 0.</summary>
    [Id(7)] public ulong BlockTime;
}

/// <summary>Carries <see cref="ChainRulesMismatch"/> across a grain boundary.</summary>
[RegisterConverter]
public sealed class ChainRulesMismatchConverter : IConverter<ChainRulesMismatch, ChainRulesMismatchSurrogate>
{
    /// <inheritdoc/>
    public ChainRulesMismatch ConvertFromSurrogate(in ChainRulesMismatchSurrogate surrogate) => new(
        (ChainRulesMismatchKind)surrogate.Kind, surrogate.Number, surrogate.Hash, (Fork)surrogate.Fork,
        surrogate.IsForkSet, surrogate.Time, surrogate.TimeExpected, surrogate.BlockTime);

    /// <inheritdoc/>
    public ChainRulesMismatchSurrogate ConvertToSurrogate(in ChainRulesMismatch value) => new()
    {
        Kind = (byte)value.Kind,
        Number = value.Number,
        Hash = value.Hash,
        Fork = (byte)value.Fork,
        IsForkSet = value.IsForkSet,
        Time = value.Time,
        TimeExpected = value.TimeExpected,
        BlockTime = value.BlockTime,
    };
}
