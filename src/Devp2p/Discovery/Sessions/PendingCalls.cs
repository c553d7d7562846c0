using OpSync.Codec.Primitives;
using OpSync.Devp2p.Discovery.Wire;

namespace OpSync.Devp2p.Discovery.Sessions;

/// <summary>
/// In-flight requests, at most one per node, because a second could not be decrypted until the first one's handshake completes.
/// Not thread-safe.
/// </summary>
internal sealed class PendingCalls
{
    /// <summary>Maximum number of in-flight requests; small enough for linear scans.</summary>
    public const int CountMax = 32;

    private readonly List<Call> _open = new(CountMax);

    public bool CanRequest(Hash32 node) => _open.Count < CountMax && !_open.Exists(open => open.Node.Key.Id == node);

    public void Add(Call call) => _open.Add(call);

    /// <summary>Finds the request that a WHOAREYOU from this address is about.</summary>
    public Call? Find(ReadOnlySpan<byte> nonce, UdpAddress from)
    {
        foreach (Call open in _open)
        {
            if (open.Node.Address == from && nonce.SequenceEqual(open.Nonce)) return open;
        }

        return null;
    }

    /// <summary>Finds the request that a response belongs to.</summary>
    public Call? Find(SessionKey from, RequestId id) => _open.Find(open => open.Id == id && open.Node.SessionKey == from);

    public void Remove(Call call) => _open.Remove(call);

    /// <summary>Returns a timed-out request, or null.</summary>
    public Call? FindExpired(TimeSpan now) => _open.Find(open => open.Deadline <= now);
}
