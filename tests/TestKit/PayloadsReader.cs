using OpSync.Codec.Bulk;

namespace OpSync.TestKit;

/// <summary>
/// Reads a complete payloads response item by item (<see cref="PayloadsFrames"/>). The service itself parses responses
/// incrementally.
/// </summary>
public ref struct PayloadsReader
{
    private PayloadsFrames _frames;
    private ulong _next;
    private ReadOnlySpan<byte> _rest;
    private bool _ended;

    /// <summary>Creates a reader.</summary>
    /// <param name="source">The complete response.</param>
    /// <param name="request">The request.</param>
    public PayloadsReader(ReadOnlySpan<byte> source, in PayloadsRequest request)
    {
        _frames = new PayloadsFrames(in request);
        _next = request.First;
        _rest = source;
    }

    /// <summary>Result code.</summary>
    public readonly BulkCode Code => _frames.Code;

    /// <summary>The error found in the bytes read so far.</summary>
    public BulkFault Fault { get; private set; }

    /// <summary>Why the response ended. Set once <see cref="TryRead"/> has returned false without an error.</summary>
    public readonly BulkEnd End => _frames.End;

    /// <summary>The retry delay; zero if not specified.</summary>
    public readonly TimeSpan RetryAfter => _frames.RetryAfter;

    /// <summary>Items read.</summary>
    public int Count { get; private set; }

    /// <summary>Reads the next block.</summary>
    /// <returns>False at the end, at a fault, and for a refusal.</returns>
    public bool TryRead(out PayloadRead item)
    {
        item = default;
        ReadOnlySpan<byte> signature = default;
        while (!_ended)
        {
            int wanted = _frames.BytesNeeded;
            if (_rest.Length < wanted) return Stop(BulkFault.Truncated);
            ReadOnlySpan<byte> part = _rest[..wanted];
            _rest = _rest[wanted..];
            switch (_frames.Take(part))
            {
                case PayloadsFrame.Fault:
                    return Stop(_frames.Fault);
                case PayloadsFrame.End:
                    return Stop(_rest.IsEmpty ? BulkFault.None : BulkFault.TrailingBytes);
                case PayloadsFrame.Payload:
                    if (wanted == PayloadItem.SignatureSize) signature = part;
                    if (_rest.Length < _frames.WireLength) return Stop(BulkFault.Truncated);
                    item = new PayloadRead(_next++, signature, _rest[.._frames.WireLength]);
                    _rest = _rest[_frames.WireLength..];
                    Count++;
                    return true;
            }
        }

        return false;
    }

    private bool Stop(BulkFault fault)
    {
        Fault = fault;
        _ended = true;
        return false;
    }
}

/// <summary>One block of a response, as views into its bytes.</summary>
/// <param name="number">Height.</param>
/// <param name="signature">The unverified signature; empty if the peer sent none.</param>
/// <param name="wire">The unverified block, as a payload_by_number response.</param>
public readonly ref struct PayloadRead(ulong number, ReadOnlySpan<byte> signature, ReadOnlySpan<byte> wire)
{
    public ulong Number { get; } = number;

    public ReadOnlySpan<byte> Signature { get; } = signature;

    public ReadOnlySpan<byte> Wire { get; } = wire;
}
