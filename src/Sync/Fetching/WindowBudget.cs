using static OpSync.Sync.Fetching.Monotonic;

namespace OpSync.Sync.Fetching;

/// <summary>Tracks how many bytes one sync may request or hold, and estimates the size of the next block.</summary>
internal sealed class WindowBudget
{
    /// <summary>Largest payload of the protocol, bytes: the cap of a size estimate (op-node p2p/sync.go, 10 MiB).</summary>
    private const int SizeMax = 10 << 20;

    /// <summary>
    /// The cursor's block may exceed the limit by this many bytes; otherwise a full window could deadlock waiting for it. The
    /// process's budget reserves the same amount (<see cref="ByteBudget.Reserve"/>).
    /// </summary>
    public const long CursorReserve = SizeMax;

    /// <summary>Minimum allowance, however short memory is.</summary>
    private const long AllowedMin = 1 << 20;

    private readonly long _bytesMax;
    private double _sizeExpected;
    private long _allowed;

    /// <param name="bytesMax">Maximum size of the window in bytes.</param>
    /// <param name="sizeFirst">Assumed block size until the first block arrives.</param>
    public WindowBudget(long bytesMax, int sizeFirst)
    {
        _bytesMax = bytesMax;
        _allowed = bytesMax;
        _sizeExpected = sizeFirst;
    }

    /// <summary>Bytes expected from in-flight requests.</summary>
    public long Requested { get; set; }

    /// <summary>Bytes of received blocks that are not linked yet.</summary>
    public long Held { get; set; }

    /// <summary>Bytes of linked blocks that are not stored yet.</summary>
    public long Linked { get; set; }

    /// <summary>Number of those blocks.</summary>
    public int LinkedBlocks { get; set; }

    /// <summary>Total bytes in quarantine.</summary>
    public long Quarantined => Held + Linked;

    /// <summary>What this sync may use of the memory that all syncs of the process share.</summary>
    public WindowShare Share { get; set; } = new(long.MaxValue, int.MaxValue);

    /// <summary>Bytes that may currently be requested or held.</summary>
    public long Allowed => Math.Min(_allowed, Share.Bytes);

    /// <summary>Size to expect of the next block.</summary>
    public int SizeExpected => (int)Math.Clamp(_sizeExpected, 1, SizeMax);

    /// <summary>No requests are sent before this time, because a request failed for lack of local memory.</summary>
    public TimeSpan LowMemoryUntil { get; private set; } = TimeSpan.MinValue;

    /// <summary>True if the cursor's block may be requested.</summary>
    public bool FitsCursor => HasCapacityFor(SizeExpected, CursorReserve);

    /// <summary>True if this many more bytes keep within the limit of the window.</summary>
    public bool HasCapacityFor(int bytes, long reserve = 0) => Quarantined + Requested + bytes <= _bytesMax + reserve;

    /// <summary>Returns true if this many more bytes may be requested.</summary>
    /// <param name="requests">
    /// Number of in-flight requests. Each counts as the current size estimate, so concurrency drops as blocks grow.
    /// </param>
    public bool Fits(int bytes, int requests) =>
        Quarantined + Math.Max(Requested, (long)requests * SizeExpected) + bytes <= Allowed;

    /// <summary>Learns from the size of a block: a moving average with a weight of 1/16, and of 1/4 for a larger one, so that a
    /// burst of large blocks shows within a few.</summary>
    public void RecordSize(int size) =>
        _sizeExpected += (Math.Min(size, SizeMax) - _sizeExpected) / (size > _sizeExpected ? 4 : 16);

    /// <summary>
    /// Handles a request that failed for lack of local memory: suspends requests briefly and halves the window. Requests that
    /// failed together count as one.
    /// </summary>
    public void OnLowMemory(TimeSpan now)
    {
        if (now >= LowMemoryUntil) _allowed = Math.Max(AllowedMin, _allowed / 2);
        LowMemoryUntil = After(now, RetryBackoff.LocalFault);
    }

    /// <summary>Handles a stored block: grows the allowance by a quarter of its size, up to the maximum.</summary>
    public void OnStored(int size) => _allowed = Math.Min(_bytesMax, _allowed + (size / 4));
}
