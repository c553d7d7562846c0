using OpSync.Codec.OpStack;
using OpSync.Silo.Fetching;

namespace OpSync.SiloKit;

/// <summary>A scripted peer's response: bytes or a failure.</summary>
/// <param name="Bytes">The response, starting at the result code, or null.</param>
/// <param name="Failure">The outcome if there are no bytes.</param>
internal readonly record struct PeerAnswer(byte[]? Bytes, FetchOutcome Failure = default);

/// <summary>A fake peer whose script is invoked once per request.</summary>
internal sealed class ScriptedPeer(string id, Func<ulong, CancellationToken, Task<PeerAnswer>> script)
{
    private readonly List<CancellationToken> _inFlight = [];
    private volatile TaskCompletionSource? _gate;
    private int _open;
    private int _late;
    private int _inFlightMost;

    public string Id => id;

    /// <summary>Number of requests without an outcome yet, including those waiting for memory.</summary>
    public int Open => Volatile.Read(ref _open);

    public void Count(int change) => Interlocked.Add(ref _open, change);

    /// <summary>Maximum number of requests that may continue after their timeout.</summary>
    public int LateMax { get; init; } = 4;

    public bool TryBeginLate()
    {
        if (Interlocked.Increment(ref _late) <= LateMax) return true;
        EndLate();
        return false;
    }

    public void EndLate() => Interlocked.Decrement(ref _late);

    /// <summary>Whether a dial succeeds.</summary>
    public bool IsReachable { get; set; } = true;

    /// <summary>The chain whose headers it serves, or null.</summary>
    public TestChain? Headers { get; set; }

    /// <summary>The chain whose blocks it serves by hash, or null.</summary>
    public TestChain? Ancestors { get; set; }

    /// <summary>Overrides the result for a height within a span. Null if the peer does not support spans.</summary>
    public Func<ulong, SpanPart?>? Spans { get; set; }

    /// <summary>Optional gate that withholds the lower blocks.</summary>
    public ResponseGate? Tap { get; set; }

    /// <summary>Peak number of concurrent requests.</summary>
    public int InFlightMost => Volatile.Read(ref _inFlightMost);

    public static ScriptedPeer Honest(string id) => Of(id, TestChain.Right.WireAt);

    public static ScriptedPeer Slow(string id, TimeSpan delay) => new(id, async (number, token) =>
    {
        await Task.Delay(delay, token);
        return new PeerAnswer(TestChain.Right.WireAt(number));
    });

    /// <summary>A peer that never responds. Its requests end with a shortened timeout.</summary>
    public static ScriptedPeer Silent(string id) => new(id, static async (_, token) =>
    {
        await Task.Delay(TimeSpan.FromMilliseconds(200), token);
        return new PeerAnswer(null, FetchOutcome.Timeout);
    });

    public static ScriptedPeer Lacking(string id, Func<ulong, bool> lacks) =>
        Of(id, number => lacks(number) ? [(byte)ResultCode.NotFound] : TestChain.Right.WireAt(number));

    /// <summary>A peer that sends correct responses with one byte of the compressed data changed.</summary>
    public static ScriptedPeer Malformed(string id) => Of(id, static number =>
    {
        byte[] bytes = [.. TestChain.Right.WireAt(number)];
        bytes[bytes.Length / 2] ^= 0x55;
        return bytes;
    });

    /// <summary>A peer that sends well-formed blocks that do not link to each other.</summary>
    public static ScriptedPeer Wrong(string id) =>
        Of(id, static number => (number % 2 == 0 ? TestChain.Wrong : TestChain.OtherWrong).WireAt(number));

    /// <summary>An honest peer that follows another branch.</summary>
    public static ScriptedPeer Following(string id, TestChain chain) => Of(id, chain.WireAt);

    /// <summary>Withholds responses until <see cref="LetGo"/> is called.</summary>
    public ScriptedPeer Held()
    {
        _gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        return this;
    }

    /// <summary>Releases the withheld responses and all later ones.</summary>
    public void LetGo()
    {
        TaskCompletionSource? gate = _gate;
        _gate = null;
        gate?.TrySetResult();
    }

    public async Task<PeerAnswer> AnswerAsync(ulong number, CancellationToken token)
    {
        lock (_inFlight)
        {
            // A request ends when it is canceled, although its continuation may run much later.
            _inFlight.Add(token);
            _inFlightMost = Math.Max(_inFlightMost, _inFlight.Count(static t => !t.IsCancellationRequested));
        }

        try
        {
            if (_gate is { } gate) await gate.Task.WaitAsync(token);
            if (Tap is { } tap) await tap.PassAsync(number, token);
            return await script(number, token);
        }
        finally
        {
            lock (_inFlight) _inFlight.Remove(token);
        }
    }

    private static ScriptedPeer Of(string id, Func<ulong, byte[]> wire) =>
        new(id, (number, _) => Task.FromResult(new PeerAnswer(wire(number))));
}
