namespace OpSync.Sync.Fetching;

/// <summary>Estimates which heights a peer lacks, to avoid requesting each of them.</summary>
/// <remarks>
/// Most peers store long contiguous runs but do not advertise their bounds. After several consecutive "not found" responses, the
/// span between them and the same width on either side are assumed to be missing, so each probe goes twice as far. Once a block
/// is returned, binary search finds the boundary:
/// <code>
/// stored    ++++++++++++++..............................++++++++     .: missing
/// probes                4 5  3        2     1  ×××××××× 0            ×: the first few; then in numbered order
/// </code>
/// The estimate is only a hint: a block that no other peer serves is still requested from this peer later.
/// </remarks>
internal struct MissingRangeEstimator
{
    /// <summary>
    /// Number of consecutive "not found" responses that indicate a missing run. Holes in a peer's data are usually smaller.
    /// </summary>
    private const int RunMin = 8;

    private ulong _low;
    private ulong _high;
    private int _count;
    private ulong? _heldBelow;
    private ulong? _heldAbove;

    /// <summary>Records that the peer does not have a height.</summary>
    public void OnNotFound(ulong height)
    {
        if (_count == 0 || height <= _heldBelow || height >= _heldAbove)
        {
            // Beyond a height that the peer has: start a new run.
            this = new MissingRangeEstimator { _low = height, _high = height, _count = 1 };
            return;
        }

        _low = Math.Min(_low, height);
        _high = Math.Max(_high, height);
        _count = _count + 1;
    }

    /// <summary>Records that the peer served a height.</summary>
    /// <returns>True if the estimate was wrong.</returns>
    public bool OnServed(ulong height)
    {
        if (_count == 0) return false;
        if (height > _high)
        {
            _heldAbove = Math.Min(_heldAbove ?? height, height);
        }
        else if (height < _low)
        {
            _heldBelow = Math.Max(_heldBelow ?? height, height);
        }
        else
        {
            bool wasGuess = _count >= RunMin;
            this = default;
            return wasGuess;
        }

        return false;
    }

    /// <summary>Returns true if the peer probably lacks a height.</summary>
    /// <param name="within">The heights that may be requested. The next probe stays within them.</param>
    public readonly bool Covers(ulong height, BlockRange within)
    {
        if (_count < RunMin) return false;
        ulong width = _high - _low + 1;
        if (height > _high)
            return height - _high <= (_heldAbove is { } above ? (above - _high) / 2 : Reach(width, _high, within.Last));
        return height >= _low
            || _low - height <= (_heldBelow is { } below ? (_low - below) / 2 : Reach(width, within.First, _low));

        // Near the end of the window, cover half of the remainder. A small remainder is not worth a probe: it grows as the window
        // moves.
        static ulong Reach(ulong width, ulong low, ulong high) =>
            high > low ? Math.Min(width, Math.Max((high - low) / 2, width / 4)) : width;
    }
}
