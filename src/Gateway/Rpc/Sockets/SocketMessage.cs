namespace OpSync.Gateway.Rpc.Sockets;

/// <summary>A stream that writes one long WebSocket message in fragments. Other messages wait until it ends.</summary>
internal sealed class SocketMessage(SocketWriter writer) : Stream
{
    private IDisposable? _sendLock;

    public override bool CanRead => false;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        _sendLock ??= await writer.EnterAsync(cancellationToken);
        await writer.SendPartAsync(buffer, isLast: false);
    }

    /// <summary>Ends the message, if it was begun.</summary>
    public async Task EndAsync()
    {
        if (_sendLock is not null) await writer.SendPartAsync(default, isLast: true);
    }

    public override void Flush()
    {
    }

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        _sendLock?.Dispose();
        _sendLock = null;
        base.Dispose(disposing);
    }
}
