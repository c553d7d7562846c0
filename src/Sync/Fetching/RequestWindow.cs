using System.Numerics;

namespace OpSync.Sync.Fetching;

/// <summary>What was asked for one height.</summary>
internal struct HeightRequests
{
    /// <summary>The height lacks its block, and this sync is to fetch it.</summary>
    public bool IsNeeded;

    public byte Open;

    /// <summary>How many of them are written off: their peers are silent.</summary>
    public byte Abandoned;

    /// <summary>How often every peer failed to give it; at most <see cref="RetryBackoff.DoublingsMax"/>.</summary>
    public byte Rounds;

    /// <summary>How often its answer was lost through a fault of ours.</summary>
    public byte LocalFaults;

    /// <summary>True while it is parked for such a fault. No other peer can help then.</summary>
    public bool IsLocallyBlocked;

    /// <summary>While parked: when to ask again.</summary>
    public TimeSpan RetryAt;

    /// <summary>The request made last, if any is open.</summary>
    public InFlightRequest? Newest;
}

/// <summary>The sliding window of heights that may be asked for, addressed by offset (<see cref="HeightOrder"/>).</summary>
/// <remarks>
/// Offsets <c>[Base, Next)</c> are inside. It is a ring, so nothing moves when it slides, and a sync over millions of heights
/// costs no more than its window.
/// </remarks>
internal sealed class RequestWindow
{
    /// <summary>Requests open at once for a disputed first height. Any other height has one, besides second copies.</summary>
    public const int DisputedRequestsMax = 4;

    private readonly HeightRequests[] _heights;
    private readonly ulong[] _tried;
    private readonly ulong[] _lacking;
    private readonly int _mask;
    private readonly int _words;
    private readonly int _blocksMax;
    private readonly long _total;

    /// <param name="blocksMax">Heights inside at most.</param>
    /// <param name="total">Heights of the whole sync.</param>
    /// <param name="peerWords">64-bit words per row of peers.</param>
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

    /// <summary>Places in the ring, a power of two.</summary>
    public int Capacity { get; }

    /// <summary>Smallest offset inside.</summary>
    public long Base { get; private set; }

    /// <summary>Smallest offset beyond the window.</summary>
    public long Next { get; private set; }

    /// <summary>The offset that everything waits for: nothing beyond it can be used up before its block is there.</summary>
    public long Cursor { get; set; }

    /// <summary>True while peers disagree on offset 0: then up to <see cref="DisputedRequestsMax"/> of them are asked for it at
    /// once.</summary>
    /// <remarks>A new value counts from the next change of that height on.</remarks>
    public bool IsFirstDisputed { get; set; }

    /// <summary>Offsets to ask for: needed, and no request is open that is counted upon.</summary>
    public RingBits Wanted { get; }

    /// <summary>Offsets that every usable peer failed to give and that wait for another round.</summary>
    public RingBits Parked { get; }

    /// <summary>True once no height is left that could enter.</summary>
    public bool IsAtEnd => Next == _total;

    /// <summary>What was asked for an offset inside.</summary>
    public ref HeightRequests this[long offset] => ref _heights[(int)offset & _mask];

    /// <summary>True if the offset is inside.</summary>
    public bool Contains(long offset) => offset >= Base && offset < Next;

    /// <summary>The peers not to be asked for this height again in this round: they lack it, failed, or sent it.</summary>
    public Span<ulong> Tried(long offset) => _tried.AsSpan(((int)offset & _mask) * _words, _words);

    /// <summary>The peers that said they lack this height. They are asked again last.</summary>
    public Span<ulong> Lacking(long offset) => _lacking.AsSpan(((int)offset & _mask) * _words, _words);

    /// <summary>Remembers that a peer lacks a height.</summary>
    public void MarkLacking(long offset, int peer) => Lacking(offset)[peer >> 6] |= 1UL << (peer & 63);

    /// <summary>Remembers that a peer was tried.</summary>
    public void MarkTried(long offset, int peer) => Tried(offset)[peer >> 6] |= 1UL << (peer & 63);

    /// <summary>Forgets that a peer was tried.</summary>
    public void ClearTried(long offset, int peer) => Tried(offset)[peer >> 6] &= ~(1UL << (peer & 63));

    /// <summary>Forgets a peer at all heights: its number now means another peer, or its faults were forgiven.</summary>
    public void ClearPeer(int peer)
    {
        for (long offset = Base; offset < Next; offset++)
        {
            ClearTried(offset, peer);
            Lacking(offset)[peer >> 6] &= ~(1UL << (peer & 63));
        }
    }

    /// <summary>Says whether a height is to be fetched.</summary>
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

    /// <summary>Lets a height wait for its next round, or ends the wait.</summary>
    public void SetParked(long offset, bool parked)
    {
        Parked[offset] = parked;
        Update(offset);
    }

    /// <summary>Lets the next height in, if there is one and room for it.</summary>
    public bool TryAdmit(out long offset)
    {
        offset = Next;
        if (IsAtEnd || Next - Base >= _blocksMax) return false;
        Next++;
        return true;
    }

    /// <summary>Lets the first height go: it has its block.</summary>
    public void Advance()
    {
        this[Base] = default;
        Tried(Base).Clear();
        Lacking(Base).Clear();
        Base++;
    }

    /// <summary>Goes on further ahead. The window must be empty.</summary>
    public void SkipTo(long offset) => Base = Next = offset;
}
