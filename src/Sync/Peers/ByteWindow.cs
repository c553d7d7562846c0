namespace OpSync.Sync.Peers;

/// <summary>Multiplies an OpSync peer's limit on in-flight blocks while they are small. Not thread-safe.</summary>
/// <remarks>
/// A fixed number of small blocks per round trip leaves the link to a distant peer idle.
/// <code>
/// half of the slots were used, and responses are fast    doubles, as far as the bytes and the verified blocks allow
/// blocks become larger                                   shrinks to the bytes
/// slow response, timeout, rejection or misbehavior       back to 1, and no growth for a while
/// </code>
/// Each additional slot is earned with one verified block, so a peer that lies from the start gets none.
/// </remarks>
/// <param name="blocks">The limit that is multiplied.</param>
/// <param name="bytesMax">The expected size of all in-flight blocks up to which the limit grows.</param>
internal sealed class ByteWindow(int blocks, int bytesMax)
{
    public const int FactorMax = 16;

    /// <summary>The limit grows only to this part of the bytes, so that it does not shrink again immediately.</summary>
    private const double GrowthPart = 0.95;

    /// <summary>
    /// Number of responses per slot of a wider limit that must precede it. A server's burst is 2 s of its rate, and hides the
    /// rate. A limit that is reached within the burst is thus one that the rate serves within <see cref="FastMax"/>.
    /// </summary>
    private const int ResponsesPerSlot = 5;

    /// <summary>The weight of one response in the moving averages.</summary>
    private const double Weight = 1.0 / 32;

    /// <summary>The limit grows only below this average response time. On a saturated link, doubling it doubles both.</summary>
    private static readonly TimeSpan FastMax = TimeSpan.FromMilliseconds(400);

    /// <summary>A slower response has probably waited in a queue, which would also delay the fleet's gaps.</summary>
    private static readonly TimeSpan SlowMin = TimeSpan.FromSeconds(1);

    private TimeSpan _frozenUntil = TimeSpan.MinValue;
    private double _size;
    private TimeSpan _responseTime;
    private long _verified;    // blocks since the last reset
    private long _responses;   // since the last change
    private int _openMax;      // since the last change

    /// <summary>The multiplier, at least 1.</summary>
    public int Factor { get; private set; } = 1;

    /// <summary>Records the number of in-flight requests after a grant.</summary>
    public void OnAdmitted(int open) => _openMax = Math.Max(_openMax, open);

    public void OnVerified(int count) => _verified += count;

    /// <summary>Handles a response that contained a block.</summary>
    public void OnBlock(int bytes, TimeSpan elapsed, TimeSpan now)
    {
        double weight = _size == 0 ? 1 : Weight;
        _size += (Math.Max(1, bytes) - _size) * weight;
        _responseTime += (elapsed - _responseTime) * weight;
        _responses++;
        double fitting = Math.Max(1, bytesMax / (blocks * _size));
        long earned = Math.Min(FactorMax, 1 + (_verified / blocks));
        int wider = (int)Math.Min(Math.Min(2 * Factor, fitting * GrowthPart), earned);
        if (elapsed > SlowMin) Reset(now);
        else if (Factor > fitting) SetFactor((int)fitting);
        else if (wider > Factor && MayGrow(wider, now)) SetFactor(wider);
    }

    /// <summary>Handles a sign that the peer is overloaded or malicious.</summary>
    public void Reset(TimeSpan now)
    {
        SetFactor(1);
        _verified = 0;
        _frozenUntil = now + InFlightWindow.Freeze;
    }

    private bool MayGrow(int wider, TimeSpan now) => now >= _frozenUntil && _responseTime <= FastMax
        && _responses >= ResponsesPerSlot * blocks * wider && 2 * _openMax >= blocks * Factor;

    private void SetFactor(int factor)
    {
        Factor = factor;
        _responses = 0;
        _openMax = 0;
    }
}
