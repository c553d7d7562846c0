using OpSync.Codec.Primitives;

namespace OpSync.Modules.Heads.Following;

/// <summary>Excludes a history source for some time after its safe head did not link to OpSync's chain.</summary>
/// <remarks>
/// Behind a load balancer, a healthy node may pass the next check, and a stalled one may then supply the block. The cooldown
/// makes that less likely, but only a URL that leads to one node rules it out. It ends early if a backfill links those heads.
/// </remarks>
internal sealed class HistorySourceCooldown(TimeProvider time)
{
    private const int HeadsMax = 256;

    private static readonly TimeSpan Duration = TimeSpan.FromMinutes(3);

    private readonly Dictionary<BlockId, long> _unlinked = [];
    private Uri? _url;

    public void Start(Uri url, BlockId safe)
    {
        if (url != _url) _unlinked.Clear();
        _url = url;
        RemoveExpired();

        // Further heads share one entry, which never links.
        _unlinked[_unlinked.Count < HeadsMax ? safe : default] = time.GetTimestamp();
    }

    public async Task<bool> IsActiveAsync(Uri url, Func<BlockId, Task<bool>> isOnChain)
    {
        if (url != _url) return false;
        RemoveExpired();
        foreach (BlockId safe in _unlinked.Keys.ToArray())
        {
            if (!await isOnChain(safe)) return true;
            _unlinked.Remove(safe);
        }

        return _unlinked.Count > 0;
    }

    private void RemoveExpired()
    {
        foreach ((BlockId safe, long at) in _unlinked)
        {
            if (time.GetElapsedTime(at) >= Duration) _unlinked.Remove(safe);
        }
    }
}
