namespace OpSync.Modules.Heads.Following;

/// <summary>Counts how many of the blocks that extend a chain arrived by gossip, and how many were fetched.</summary>
internal sealed class BlockOriginCounter
{
    /// <summary>Maximum number of gossiped heights that wait above a gap. Further ones count as fetched.</summary>
    private const int PendingMax = 4_096;

    private readonly SortedSet<ulong> _pending = [];
    private ulong? _head;

    public long Gossiped { get; private set; }

    public long Fetched { get; private set; }

    public void OnGossiped(ulong number)
    {
        if (_pending.Count < PendingMax) _pending.Add(number);
    }

    /// <summary>Records the height of the contiguous stored chain.</summary>
    public void OnHead(ulong number)
    {
        if (_head is { } previous && number > previous)
        {
            int gossiped = _pending.GetViewBetween(previous + 1, number).Count;
            Gossiped += gossiped;
            Fetched += (long)(number - previous) - gossiped;
        }

        _pending.GetViewBetween(0, number).Clear();
        _head = number;
    }
}
