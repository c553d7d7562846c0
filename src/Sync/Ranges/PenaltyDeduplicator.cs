using OpSync.Sync.Peers;

namespace OpSync.Sync.Ranges;

/// <summary>Prevents a duplicate message from penalizing a peer twice for one block.</summary>
internal sealed class PenaltyDeduplicator
{
    /// <summary>
    /// Maximum number of reports tracked. An older one could be repeated only by a message delayed beyond all deadlines.
    /// </summary>
    private const int Max = 1_024;

    private readonly HashSet<MisbehaviorReport> _known = [];
    private readonly Queue<MisbehaviorReport> _order = new();

    /// <summary>Returns true the first time that a report is added.</summary>
    public bool TryAdd(MisbehaviorReport report)
    {
        if (!_known.Add(report)) return false;
        _order.Enqueue(report);
        if (_order.Count > Max) _known.Remove(_order.Dequeue());
        return true;
    }
}
