using OpSync.Codec.Primitives;

namespace OpSync.Model;

/// <summary>A reorg: canonical blocks were replaced by others at the same heights.</summary>
/// <param name="Sequence">Increases with each reorg of a chain, starting at 1.</param>
/// <param name="First">Lowest height whose block changed.</param>
/// <param name="Left">The old head: the highest block that was reorged out.</param>
/// <param name="Taken">The new head: the highest replacement block.</param>
public readonly record struct Reorg(long Sequence, ulong First, BlockId Left, BlockId Taken, DateTimeOffset At);
