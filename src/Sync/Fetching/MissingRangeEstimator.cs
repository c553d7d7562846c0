namespace OpSync.Sync.Fetching;

/// <summary>Guesses which heights a peer lacks, so that it is not asked for each of them.</summary>
/// <remarks>
/// Most peers hold long runs of blocks, and nobody tells where these end. A few "not found" in a row stand for everything between
/// them, and for as much again on either side. So the next question goes twice as far away. Once a block comes from there, the
/// next one goes to the middle, until the end is found:
/// <code>
/// held      ++++++++++++++..............................++++++++     .: lacking
/// asked                 4 5  3        2     1  ×××××××× 0            ×: the first few; then the numbers in turn
/// </code>
/// It steers and decides nothing: what nobody else gives is asked for all the same, later.
/// </remarks>
internal struct MissingRangeEstimator
{
    /// <summary>So many answers without a block between them count as a run. Holes in what a peer holds are mostly
    /// smaller.</summary>
    private const int RunMin = 8;

    private ulong _low;
    private ulong _high;
    private int _count;
    private ulong? _heldBelow;
    private ulong? _heldAbove;

    /// <summary>The peer lacks a height.</summary>
    public void OnNotFound(ulong height)
    {
        if (_count == 0 || height <= _heldBelow || height >= _heldAbove)
        {
            this = new MissingRangeEstimator { _low = height, _high = height, _count = 1 };   // beyond what it holds: another run
            return;
        }

        (_low, _high, _count) = (Math.Min(_low, height), Math.Max(_high, height), _count + 1);
    }

    /// <summary>The peer gave a height.</summary>
    /// <returns>True if the guess was wrong.</returns>
    public bool OnServed(ulong height)
    {
        if (_count == 0) return false;
        if (height > _high) _heldAbove = Math.Min(_heldAbove ?? height, height);
        else if (height < _low) _heldBelow = Math.Max(_heldBelow ?? height, height);
        else
        {
            bool wasGuess = _count >= RunMin;
            this = default;
            return wasGuess;
        }

        return false;
    }

    /// <summary>True if the peer probably lacks a height.</summary>
    /// <param name="within">Heights that may be asked for. The next question stays among them.</param>
    public readonly bool Covers(ulong height, BlockRange within)
    {
        if (_count < RunMin) return false;
        ulong width = _high - _low + 1;
        if (height > _high)
            return height - _high <= (_heldAbove is { } above ? (above - _high) / 2 : Reach(width, _high, within.Last));
        return height >= _low
            || _low - height <= (_heldBelow is { } below ? (_low - below) / 2 : Reach(width, within.First, _low));

        // Where the heights end sooner, half of the rest. A small rest is not worth a question: it grows as the window moves on.
        static ulong Reach(ulong width, ulong low, ulong high) =>
            high > low ? Math.Min(width, Math.Max((high - low) / 2, width / 4)) : width;
    }
}
