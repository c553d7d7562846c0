using OpSync.Sync.Peers;

namespace OpSync.Sync.Ranges;

/// <summary>Keeps a repeated message from charging a peer twice for one block.</summary>
internal sealed class PenaltyDeduplicator
{
    /// <summary>Charges remembered; an older one could be repeated only by a message delayed beyond all deadlines.</summary>
    private const int Max = 1_024;

    private readonly HashSet<MisbehaviorReport> _known = [];
    private readonly Queue<MisbehaviorReport> _order = new();

    /// <summary>True the first time.</summary>
    public bool TryAdd(MisbehaviorReport report)
    {
        if (!_known.Add(report)) return false;
        _order.Enqueue(report);
        if (_order.Count > Max) _known.Remove(_order.Dequeue());
        return true;
    }
}
