using OpSync.Codec.Primitives;

namespace OpSync.Sync.Receipts;

/// <summary>Decides when all sources have denied a block's receipts for long enough to give up. Not thread-safe.</summary>
/// <remarks>A URL can lead to several nodes, of which only some lack old receipts, so one denial proves little.</remarks>
internal sealed class DenialTracker
{
    /// <summary>Maximum number of blocks. Beyond it, the one that was denied least recently starts over.</summary>
    private const int BlocksMax = 4_096;

    /// <summary>Minimum number of denials, so that two unlucky requests are not enough. A stream makes about ten.</summary>
    private const int DenialsMin = 4;

    public static readonly TimeSpan DurationMin = TimeSpan.FromSeconds(30);

    /// <summary>The denials of a block are forgotten after this time without another.</summary>
    private static readonly TimeSpan Expiry = TimeSpan.FromMinutes(10);

    private readonly Dictionary<Hash32, (TimeSpan FirstAt, TimeSpan LastAt, int Count)> _blocks = [];

    /// <summary>Records that every source has denied a block's receipts.</summary>
    /// <returns>True if the denial has lasted.</returns>
    public bool Record(Hash32 block, TimeSpan now)
    {
        bool isKnown = _blocks.TryGetValue(block, out (TimeSpan FirstAt, TimeSpan LastAt, int Count) denials);
        if (!isKnown && _blocks.Count == BlocksMax) _blocks.Remove(_blocks.MinBy(static b => b.Value.LastAt).Key);
        if (!isKnown || now - denials.LastAt >= Expiry) denials = (now, now, 0);
        _blocks[block] = (denials.FirstAt, now, Math.Min(denials.Count + 1, DenialsMin));
        return denials.Count + 1 >= DenialsMin && now - denials.FirstAt >= DurationMin;
    }

    /// <summary>Records that a source has served a block's receipts.</summary>
    public void Forget(Hash32 block) => _blocks.Remove(block);
}
