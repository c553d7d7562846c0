namespace OpSync.Sync.Fetching;

/// <summary>
/// Orders the heights of one sync from the highest down. Requests identify a height by its offset; offset 0 is needed first.
/// </summary>
/// <param name="First">The height that is needed first.</param>
/// <param name="Count">Number of heights, 1 to 2^62.</param>
internal readonly record struct HeightOrder(ulong First, long Count)
{
    /// <summary>The height at an offset.</summary>
    public ulong At(long offset) => First - (ulong)offset;

    /// <summary>Returns the offset of a height, or -1 if it is out of range.</summary>
    public long OffsetOf(ulong height) => height <= First && First - height < (ulong)Count ? (long)(First - height) : -1;
}
