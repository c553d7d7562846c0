using System.Collections.Concurrent;

namespace OpSync.Sync.Storing;

/// <summary>How long disks last if every chain on them goes on as it does.</summary>
/// <remarks>Thread-safe. Each chain notes its own needs, so that none waits for the disk of another.</remarks>
public sealed class DiskForecast
{
    private readonly ConcurrentDictionary<ulong, (string Disk, double PerDay, double Most)> _chains = new();

    /// <summary>Notes what a chain needs, and says how long its disk lasts.</summary>
    /// <param name="chainId">The chain.</param>
    /// <param name="disk">Names the file system.</param>
    /// <param name="free">Bytes left on it.</param>
    /// <param name="perDay">Bytes that the chain adds in a day.</param>
    /// <param name="most">Bytes that it adds in all; null if no rule bounds them.</param>
    /// <returns>Days; null if all chains come to rest before the disk is full.</returns>
    public double? Update(ulong chainId, string disk, double free, double perDay, double? most)
    {
        _chains[chainId] = (disk, perDay, Math.Max(0, most ?? double.PositiveInfinity));
        (string Disk, double PerDay, double Most)[] growing =
            [.. _chains.Values.Where(c => c.Disk == disk).OrderBy(static c => c.Most / c.PerDay)];
        for (int i = 0; i < growing.Length; i++)
        {
            // Until the next chain comes to rest, these grow together.
            double rate = growing[i..].Sum(static c => c.PerDay);
            if (growing[i].Most / growing[i].PerDay * rate > free) return free / rate;
            free -= growing[i].Most;
        }

        return null;
    }
}
