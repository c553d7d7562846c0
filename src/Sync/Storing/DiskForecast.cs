using System.Collections.Concurrent;

namespace OpSync.Sync.Storing;

/// <summary>Forecasts when a disk will be full if every chain on it keeps growing at its current rate.</summary>
/// <remarks>Thread-safe. Each chain reports its own usage, so that none waits for another chain's disk.</remarks>
public sealed class DiskForecast
{
    private readonly ConcurrentDictionary<ulong, (string Disk, double PerDay, double Most)> _chains = new();

    /// <summary>Records a chain's growth and returns the time until its disk is full.</summary>
    /// <param name="chainId">The chain.</param>
    /// <param name="disk">Identifies the file system.</param>
    /// <param name="free">Free bytes on it.</param>
    /// <param name="perDay">Bytes that the chain adds per day.</param>
    /// <param name="most">Total bytes that it can still add; null if no retention policy limits it.</param>
    /// <returns>Days; null if all chains stop growing before the disk is full.</returns>
    public double? Update(ulong chainId, string disk, double free, double perDay, double? most)
    {
        _chains[chainId] = (disk, perDay, Math.Max(0, most ?? double.PositiveInfinity));
        (string Disk, double PerDay, double Most)[] growing =
            [.. _chains.Values.Where(c => c.Disk == disk).OrderBy(static c => c.Most / c.PerDay)];
        for (int i = 0; i < growing.Length; i++)
        {
            // These chains grow together until the next one reaches its retention limit.
            double rate = growing[i..].Sum(static c => c.PerDay);
            if (growing[i].Most / growing[i].PerDay * rate > free) return free / rate;
            free -= growing[i].Most;
        }

        return null;
    }
}
