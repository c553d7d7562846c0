using OpSync.Libp2p.Streams;

namespace OpSync.Libp2p.Multistream;

/// <summary>
/// A stream that proposes its protocol with the first write and confirms it on the first read, saving a round trip.
/// </summary>
/// <remarks>
/// For protocols that the remote is known to support and where the dialer writes first. Write or half-close before the first
/// read. Otherwise the rules of <see cref="Libp2pStream"/> apply.
/// </remarks>
public sealed class OptimisticStream(Libp2pStream inner, string protocol) : Libp2pStream
{
    private bool _proposed;
    private bool _confirmed;

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_proposed) return inner.WriteAsync(buffer, cancellationToken);
        _proposed = true;
        return MultistreamSelect.WriteOptimisticAsync(inner, protocol, buffer, cancellationToken);
    }

    /// <exception cref="ProtocolRefusedException">The remote did not agree.</exception>
    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        _confirmed ? inner.ReadAsync(buffer, cancellationToken) : ConfirmAndReadAsync(buffer, cancellationToken);

    public override async ValueTask CloseWriteAsync(CancellationToken cancellationToken)
    {
        if (!_proposed) await WriteAsync(ReadOnlyMemory<byte>.Empty, cancellationToken);
        await inner.CloseWriteAsync(cancellationToken);
    }

    public override void Reset() => inner.Reset();

    public override ValueTask DisposeAsync() => inner.DisposeAsync();

    protected override void Dispose(bool disposing)
    {
        if (disposing) inner.Dispose();
        base.Dispose(disposing);
    }

    private async ValueTask<int> ConfirmAndReadAsync(Memory<byte> buffer, CancellationToken cancellationToken)
    {
        if (!_proposed) throw new InvalidOperationException("An optimistic stream must be written to before it is read.");
        MultistreamResult result = await MultistreamSelect.ConfirmAsync(inner, protocol, cancellationToken);
        if (!result.IsSelected) throw new ProtocolRefusedException(protocol, result.Verdict);
        _confirmed = true;
        return await inner.ReadAsync(buffer, cancellationToken);
    }
}
