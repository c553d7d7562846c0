namespace OpSync.Gateway.Payloads;

/// <summary>Consecutive blocks in ascending order. A page that is never disposed is left to the garbage collector.</summary>
/// <param name="buffers">The pooled memory of the payloads; null if they have their own.</param>
internal sealed class ServedPage(ServedBlock[] blocks, IDisposable? buffers = null) : IDisposable
{
    public static ServedPage Empty { get; } = new([]);

    public ServedBlock[] Blocks => blocks;

    /// <summary>Total size of the payloads.</summary>
    public long Bytes => blocks.Sum(static b => (long)b.Wire.Length);

    /// <summary>Returns the memory to its pool. The payloads must not be read afterward.</summary>
    public void Dispose() => buffers?.Dispose();
}
