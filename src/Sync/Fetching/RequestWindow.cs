using System.Numerics;

namespace OpSync.Sync.Fetching;

/// <summary>The request state of one height.</summary>
internal struct HeightRequests
{
    /// <summary>The height lacks its block, and this sync is to fetch it.</summary>
    public bool IsNeeded;

    public byte Open;

    /// <summary>Number of in-flight requests that were abandoned because their peers are unresponsive.</summary>
    public byte Abandoned;

    /// <summary>Number of rounds in which no peer served the height; at most <see cref="RetryBackoff.DoublingsMax"/>.</summary>
    public byte Rounds;

    /// <summary>Number of responses lost to local faults.</summary>
    public byte LocalFaults;

    /// <summary>True while the height is parked because of a local fault, in which case another peer cannot help.</summary>
    public bool IsLocallyBlocked;

    /// <summary>When to retry a parked height.</summary>
    public TimeSpan RetryAt;

    /// <summary>The most recent in-flight request, if any.</summary>
    public InFlightRequest? Newest;
}

/// <summary>The sliding window of heights that may be requested, addressed by offset (<see cref="HeightOrder"/>).</summary>
/// <remarks>
/// The window contains the offsets <c>[Base, Next)</c>. It is a ring buffer, so sliding copies nothing, and a sync over millions
/// of heights needs memory only for its window.
/// </remarks>
internal sealed class RequestWindow
{
    /// <summary>
    /// Maximum number of concurrent requests for a disputed first height. Any other height has one, plus hedged requests.
    /// </summary>
    public const int DisputedRequestsMax = 4;

    private readonly HeightRequests[] _heights;
    private readonly ulong[] _tried;
    private readonly ulong[] _lacking;
    private readonly int _mask;
    private readonly int _words;
    private readonly int _blocksMax;
    private readonly long _total;

    /// <param name="blocksMax">Maximum number of heights in the window.</param>
    /// <param name="total">Number of heights in the entire sync.</param>
    /// <param name="peerWords">Length of a peer bitset, in 64-bit words.</param>
    public RequestWindow(int blocksMax, long total, int peerWords)
    {
        Capacity = (int)BitOperations.RoundUpToPowerOf2((uint)Math.Max(64, Math.Min(blocksMax, total)));
        _heights = new HeightRequests[Capacity];
        _tried = new ulong[Capacity * peerWords];
        _lacking = new ulong[Capacity * peerWords];
        _mask = Capacity - 1;
        _words = peerWords;
        _blocksMax = blocksMax;
        _total = total;
        Wanted = new RingBits(Capacity);
        Parked = new RingBits(Capacity);
    }

    /// <summary>Size of the ring buffer, a power of two.</summary>
    public int Capacity { get; }

    /// <summary>Smallest offset inside.</summary>
    public long Base { get; private set; }

    /// <summary>Smallest offset beyond the window.</summary>
    public long Next { get; private set; }

    /// <summary>The offset that blocks all progress: nothing beyond it can be consumed until its block arrives.</summary>
    public long Cursor { get; set; }

    /// <summary>
    /// True while peers disagree on offset 0, which is then requested from up to <see cref="DisputedRequestsMax"/> peers
    /// concurrently.
    /// </summary>
    /// <remarks>A new value takes effect at the next update of that height.</remarks>
    public bool IsFirstDisputed { get; set; }

    /// <summary>Offsets to request: those that are needed and have no active request.</summary>
    public RingBits Wanted { get; }

    /// <summary>Offsets that no usable peer served and that are waiting for a retry round.</summary>
    public RingBits Parked { get; }

    /// <summary>True once no height is left that could enter.</summary>
    public bool IsAtEnd => Next == _total;

    /// <summary>The request state of an offset in the window.</summary>
    public ref HeightRequests this[long offset] => ref _heights[(int)offset & _mask];

    /// <summary>True if the offset is inside.</summary>
    public bool Contains(long offset) => offset >= Base && offset < Next;

    /// <summary>
    /// Returns the peers that are excluded from this height for this round, because they lack it, failed, or already sent it.
    /// </summary>
    public Span<ulong> Tried(long offset) => _tried.AsSpan(((int)offset & _mask) * _words, _words);

    /// <summary>Returns the peers that reported this height as not found. They are retried last.</summary>
    public Span<ulong> Lacking(long offset) => _lacking.AsSpan(((int)offset & _mask) * _words, _words);

    /// <summary>Records that a peer lacks a height.</summary>
    public void MarkLacking(long offset, int peer) => Lacking(offset)[peer >> 6] |= 1UL << (peer & 63);

    /// <summary>Records that a peer was tried.</summary>
    public void MarkTried(long offset, int peer) => Tried(offset)[peer >> 6] |= 1UL << (peer & 63);

    /// <summary>Clears a peer's "tried" mark.</summary>
    public void ClearTried(long offset, int peer) => Tried(offset)[peer >> 6] &= ~(1UL << (peer & 63));

    /// <summary>Clears a peer's marks at all heights, because its index was reassigned or its penalties were cleared.</summary>
    public void ClearPeer(int peer)
    {
        for (long offset = Base; offset < Next; offset++)
        {
            ClearTried(offset, peer);
            Lacking(offset)[peer >> 6] &= ~(1UL << (peer & 63));
        }
    }

    /// <summary>Sets whether a height must be fetched.</summary>
    public void SetNeeded(long offset, bool needed)
    {
        this[offset].IsNeeded = needed;
        Update(offset);
    }

    /// <summary>Works out whether a height is wanted, after its requests have changed.</summary>
    public void Update(long offset)
    {
        ref HeightRequests height = ref this[offset];
        if (!height.IsNeeded) Parked[offset] = false;
        int requestsMax = offset == 0 && IsFirstDisputed ? DisputedRequestsMax : 1;
        Wanted[offset] = height.IsNeeded && height.Open - height.Abandoned < requestsMax && !Parked[offset];
    }

    /// <summary>Parks a height until its next retry round, or unparks it.</summary>
    public void SetParked(long offset, bool parked)
    {
        Parked[offset] = parked;
        Update(offset);
    }

    /// <summary>Admits the next height, if there is one and the window has capacity.</summary>
    public bool TryAdmit(out long offset)
    {
        offset = Next;
        if (IsAtEnd || Next - Base >= _blocksMax) return false;
        Next++;
        return true;
    }

    /// <summary>Removes the first height, which has its block.</summary>
    public void Advance()
    {
        this[Base] = default;
        Tried(Base).Clear();
        Lacking(Base).Clear();
        Base++;
    }

    /// <summary>Skips ahead to an offset. The window must be empty.</summary>
    public void SkipTo(long offset) => Base = Next = offset;
}
