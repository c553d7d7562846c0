namespace OpSync.Bench.Processes.Scale;

internal static class BlockRangeExtensions
{
    /// <summary>Returns the range of this many blocks that follows another.</summary>
    public static BlockRange Next(this BlockRange previous, ulong blocks) => new(previous.Last + 1, previous.Last + blocks);
}
