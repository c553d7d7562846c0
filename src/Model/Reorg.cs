using OpSync.Codec.Primitives;

namespace OpSync.Model;

/// <summary>The chain left some blocks for others of the same heights.</summary>
/// <param name="Sequence">Rises with each reorganisation of a chain, from 1 on.</param>
/// <param name="First">Lowest height that has another block now.</param>
/// <param name="Left">The highest block that was left.</param>
/// <param name="Taken">The highest block that was taken instead.</param>
public readonly record struct Reorg(long Sequence, ulong First, BlockId Left, BlockId Taken, DateTimeOffset At);
