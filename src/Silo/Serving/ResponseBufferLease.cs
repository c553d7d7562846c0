using System.Net;
using OpSync.Libp2p.Swarms;
using OpSync.Sync.Fetching;

namespace OpSync.Silo.Serving;

/// <summary>The memory of an answer, or of a page of it: paid for before anything is read into it, and until it has
/// left.</summary>
internal sealed class ResponseBufferLease : IDisposable
{
    private readonly FairShareQuota _shares;
    private readonly IPAddress _requester;
    private long _reserved;
    private long _used;

    /// <param name="shares">What all answers on their way share.</param>
    /// <param name="requester">Whose share it is of.</param>
    public ResponseBufferLease(FairShareQuota shares, IPAddress requester)
    {
        (_shares, _requester) = (shares, requester);
        Buffers = new BlockBufferScope(length => TryReserve(_used += length));
    }

    /// <summary>Buffers that are paid for as they are taken.</summary>
    public BlockBufferScope Buffers { get; }

    /// <summary>Pays for so many bytes in all, unless that many are paid for already.</summary>
    /// <returns>False if there is no room.</returns>
    public bool TryReserve(long bytes)
    {
        if (bytes <= _reserved) return true;

        // Whoever has nothing yet gets at least one piece, however large. So what was paid is given back first.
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
