using System.Net;
using OpSync.Libp2p.Swarms;
using OpSync.Sync.Fetching;

namespace OpSync.Silo.Serving;

/// <summary>Memory for a response or one of its pages, reserved before reading and held until the data is sent.</summary>
internal sealed class ResponseBufferLease : IDisposable
{
    private readonly FairShareQuota _shares;
    private readonly IPAddress _requester;
    private long _reserved;
    private long _used;

    /// <param name="shares">The budget shared by all in-flight responses.</param>
    /// <param name="requester">The address whose share is used.</param>
    public ResponseBufferLease(FairShareQuota shares, IPAddress requester)
    {
        _shares = shares;
        _requester = requester;
        Buffers = new BlockBufferScope(length => TryReserve(_used += length));
    }

    /// <summary>Buffers that are reserved from the budget as they are allocated.</summary>
    public BlockBufferScope Buffers { get; }

    /// <summary>Grows the reservation to the given total, if it is smaller.</summary>
    /// <returns>False if the budget is exhausted.</returns>
    public bool TryReserve(long bytes)
    {
        if (bytes <= _reserved) return true;

        // Release first: a requester that holds nothing is granted one reservation of any size.
        Release();
        if (!_shares.TryTake(_requester, bytes)) return false;
        _reserved = bytes;
        return true;
    }

    public void Dispose()
    {
        Buffers.Dispose();
        Release();
    }

    private void Release()
    {
        if (_reserved > 0) _shares.Return(_requester, _reserved);
        _reserved = 0;
    }
}
