using static OpSync.Sync.Fetching.Monotonic;

namespace OpSync.Sync.Fetching;

/// <summary>How many bytes one sync may have asked for or hold, and how large the next block will probably be.</summary>
internal sealed class WindowBudget
{
    /// <summary>Largest payload of the protocol, bytes: the cap of a size estimate (op-node p2p/sync.go, 10 MiB).</summary>
    private const int SizeMax = 10 << 20;

    /// <summary>One block that the cursor waits for may pass the limit by this many bytes. Otherwise a full window could wait for
    /// it for ever. The budget of the process keeps as much free for it (<see cref="ByteBudget.Reserve"/>).</summary>
    public const long CursorReserve = SizeMax;

    /// <summary>However short memory is, this much may be asked for.</summary>
    private const long AllowedMin = 1 << 20;

    private readonly long _bytesMax;
    private double _sizeExpected;
    private long _allowed;

    /// <param name="bytesMax">Bytes of the window at most.</param>
    /// <param name="sizeFirst">Size assumed before any block came.</param>
    public WindowBudget(long bytesMax, int sizeFirst) => (_bytesMax, _allowed, _sizeExpected) = (bytesMax, bytesMax, sizeFirst);

    /// <summary>Bytes expected of open requests.</summary>
    public long Requested { get; set; }

    /// <summary>Bytes of blocks that are here and not linked yet.</summary>
    public long Held { get; set; }

    /// <summary>Bytes of linked blocks that the store has not taken yet.</summary>
    public long Linked { get; set; }

    /// <summary>Bytes that are here.</summary>
    public long Quarantined => Held + Linked;

    /// <summary>What this sync may use of the memory that all syncs of the process share.</summary>
    public WindowShare Share { get; set; } = new(long.MaxValue, int.MaxValue);

    /// <summary>Bytes that may be asked for or held now.</summary>
    public long Allowed => Math.Min(_allowed, Share.Bytes);

    /// <summary>Size to expect of the next block.</summary>
    public int SizeExpected => (int)Math.Clamp(_sizeExpected, 1, SizeMax);

    /// <summary>Nobody is asked before this time, since a request failed for lack of our own memory.</summary>
    public TimeSpan LowMemoryUntil { get; private set; } = TimeSpan.MinValue;

    /// <summary>True if the cursor's block may be asked for.</summary>
    public bool FitsCursor => HasCapacityFor(SizeExpected, CursorReserve);

    /// <summary>True if this many more bytes keep within the limit of the window.</summary>
    public bool HasCapacityFor(int bytes, long reserve = 0) => Quarantined + Requested + bytes <= _bytesMax + reserve;

    /// <summary>True if so much more may be asked for.</summary>
    /// <param name="requests">Requests open. Each counts as large as blocks are by now: where blocks grow, fewer are
    /// open.</param>
    public bool Fits(int bytes, int requests) => Quarantined + Math.Max(Requested, (long)requests * SizeExpected) + bytes <= Allowed;

    /// <summary>Learns from the size of a block: a moving average with a weight of 1/16, and of 1/4 for a larger one, so that a
    /// burst of large blocks shows within a few.</summary>
    public void RecordSize(int size) =>
        _sizeExpected += (Math.Min(size, SizeMax) - _sizeExpected) / (size > _sizeExpected ? 4 : 16);

    /// <summary>A request failed for lack of our own memory: asks nobody for a moment, and then uses half the window. Requests
    /// that failed together count as one.</summary>
    public void OnLowMemory(TimeSpan now)
    {
        if (now >= LowMemoryUntil) _allowed = Math.Max(AllowedMin, _allowed / 2);
        LowMemoryUntil = After(now, RetryBackoff.LocalFault);
    }

    /// <summary>The store took a block. A quarter of its size is allowed on top, until all is allowed again.</summary>
    public void OnStored(int size) => _allowed = Math.Min(_bytesMax, _allowed + (size / 4));
}
