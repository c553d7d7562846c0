namespace OpSync.Fuzz.Kit;

/// <summary>Measures what a decoder allocates on the thread that calls it.</summary>
internal readonly struct AllocationBound
{
    public const string Kind = "allocation bound passed:";

    private readonly long _before;

    private AllocationBound(long before) => _before = before;

    public static AllocationBound Start() => new(GC.GetAllocatedBytesForCurrentThread());

    /// <summary>Ends the measurement.</summary>
    /// <param name="bytesMax">
    /// The limit. Buffers that a pool must allocate count, so it is never below a pool's bucket size.
    /// </param>
    public void End(long bytesMax)
    {
        long allocated = GC.GetAllocatedBytesForCurrentThread() - _before;
        if (allocated > bytesMax) throw new FuzzFailure(Kind, $"{allocated} bytes, {bytesMax} allowed");
    }
}
