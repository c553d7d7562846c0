using OpSync.Codec.Primitives;
using OpSync.Sync.Fetching;

namespace OpSync.Sync.Ranges;

/// <summary>
/// The context shared by all components of one range sync: the target, the time of the current step, the cursor and the output
/// commands.
/// </summary>
/// <remarks>
/// Internally, a height is represented by its depth below the anchor: 0 is the anchor itself, and all loops count upwards.
/// </remarks>
internal sealed class RangeSyncContext
{
    /// <summary>
    /// Maximum number of hash conflicts reported individually. Further ones add no information and are only counted.
    /// </summary>
    private const int ConflictsMax = 16;

    private readonly HeightOrder _order;
    private int _conflicts;

    public RangeSyncContext(RangeTarget target, RangeSyncOptions options, int seed)
    {
        Target = target;
        Options = options;
        _order = new HeightOrder(target.Anchor.Number, (long)(target.Anchor.Number - target.Range.First) + 1);
        Requests = new RequestScheduler(options, _order, seed, Out.Requests, Out.Cancel);
        Requests.Preferred = target.PreferredPeer;
        CursorHash = target.Anchor.Hash;
    }

    /// <summary>The heights to fetch and the anchor to trust.</summary>
    public RangeTarget Target { get; }

    public RangeSyncOptions Options { get; }

    /// <summary>The known network whose built-in rules the chain has; null if they come from a rollup file.</summary>
    public string? Network { get; init; }

    /// <summary>The commands of this step.</summary>
    public RangeCommands Out { get; } = new();

    /// <summary>The request scheduler.</summary>
    public RequestScheduler Requests { get; }

    /// <summary>Monotonic time of this step.</summary>
    public TimeSpan Now { get; set; } = TimeSpan.MinValue;

    /// <summary>Depth just below the lowest height of the range.</summary>
    public long End => _order.Count;

    /// <summary>The highest height not linked yet, as a depth.</summary>
    public long Cursor => Requests.Window.Cursor;

    /// <summary>The expected hash of the cursor's block: the parent hash of the block above it.</summary>
    public Hash32 CursorHash { get; private set; }

    /// <summary>Moves the cursor down.</summary>
    public void SetCursor(long depth, Hash32 hash)
    {
        Requests.Window.Cursor = depth;
        CursorHash = hash;
    }

    /// <summary>The height at a depth.</summary>
    public ulong HeightAt(long depth) => _order.At(depth);

    /// <summary>Returns the depth of a height, or -1 if it is outside this range.</summary>
    public long DepthOf(ulong height) => _order.OffsetOf(height);

    /// <summary>Reports that two hashes of one height disagree.</summary>
    public void ReportConflict(in HashConflict conflict)
    {
        if (_conflicts++ < ConflictsMax) Out.Conflicts.Add(conflict);
    }
}
