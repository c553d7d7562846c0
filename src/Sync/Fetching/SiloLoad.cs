using OpSync.Sync.Storing;

namespace OpSync.Sync.Fetching;

/// <summary>The blocks that one sync has assigned to one silo, from their request until the store acknowledges them.</summary>
/// <remarks>
/// A block is stored by the silo that downloads it. Peers respond faster than a slow store commits, so without backpressure the
/// silo with the fastest peers would queue the whole window while the writers of the other silos are idle.
/// </remarks>
internal sealed class SiloLoad(string name)
{
    /// <summary>One group is being committed while the next one fills.</summary>
    private const double GroupsMax = 2;

    /// <summary>
    /// With fewer queued groups, the writer keeps up. Requests are then unlimited, because distant peers need many in flight.
    /// </summary>
    private const double BacklogGroupsMin = 0.75;

    private int _requested;
    private long _requestedBytes;
    private int _queued;
    private long _queuedBytes;

    public string Name => name;

    /// <summary>True if the silo's writer has a backlog, and the in-flight requests already fill its next group.</summary>
    public bool IsSaturated =>
        HasBacklog(_queued, _queuedBytes) && ToGroups(_queued + _requested, _queuedBytes + _requestedBytes) >= GroupsMax;

    /// <summary>True if further blocks would overflow the writer's queue, and go through quarantine.</summary>
    public bool IsFull => _queued + _requested >= CommitGroup.QueuedBlocksMax;

    /// <summary>Returns true if these blocks, which wait for the store, show that it is slower than the download.</summary>
    public static bool HasBacklog(int blocks, long bytes) => ToGroups(blocks, bytes) >= BacklogGroupsMin;

    /// <summary>Adds in-flight requests, or removes them if the values are negative.</summary>
    public void AddRequested(int blocks, long bytes)
    {
        _requested += blocks;
        _requestedBytes += bytes;
    }

    /// <summary>Adds blocks that wait for the store, or removes them if the values are negative.</summary>
    public void AddQueued(int blocks, long bytes)
    {
        _queued += blocks;
        _queuedBytes += bytes;
    }

    private static double ToGroups(int blocks, long bytes) =>
        Math.Max((double)blocks / CommitGroup.BlocksMax, (double)bytes / CommitGroup.BytesMax);
}
