namespace OpSync.Sync.Fetching;

/// <summary>The heights of one sync in the order in which it needs them, from the highest down. Requests name a height by its
/// offset: 0 is needed first.</summary>
/// <param name="First">The height needed first.</param>
/// <param name="Count">Heights in all, 1 to 2^62.</param>
internal readonly record struct HeightOrder(ulong First, long Count)
{
    /// <summary>The height at an offset.</summary>
    public ulong At(long offset) => First - (ulong)offset;

    /// <summary>The offset of a height, or -1 if it is none of these.</summary>
    public long OffsetOf(ulong height) => height <= First && First - height < (ulong)Count ? (long)(First - height) : -1;
}
