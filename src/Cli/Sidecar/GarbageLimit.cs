namespace OpSync.Cli.Sidecar;

/// <summary>
/// Bounds the sidecar's uncollected garbage. The runtime sizes generation 0 by the processor's cache, which on a server can
/// exceed the rest of the process. Its setting is read at startup, and would apply to all commands.
/// </summary>
internal static class GarbageLimit
{
    private const long BytesMax = 2 << 20;

    private static long _collectedAt;

    public static async Task ApplyAfterAsync(Task work)
    {
        await work;
        long allocated = GC.GetTotalAllocatedBytes();
        if (allocated - Volatile.Read(ref _collectedAt) < BytesMax) return;
        Volatile.Write(ref _collectedAt, allocated);
        GC.Collect(0);
    }
}
