using OpSync.Codec.Primitives;
using OpSync.Devp2p.Discovery.Wire;

namespace OpSync.Devp2p.Discovery.Sessions;

/// <summary>Our requests without an answer: one per node at a time, as a second one could not be read before the handshake of the
/// first is done. Not thread-safe.</summary>
internal sealed class PendingCalls
{
    /// <summary>Most requests at a time, so that a look at each costs nothing.</summary>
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

    /// <summary>Finds the request that a node answers.</summary>
    public Call? Find(SessionKey from, RequestId id) => _open.Find(open => open.Id == id && open.Node.SessionKey == from);

    public void Remove(Call call) => _open.Remove(call);

    /// <summary>A request whose time is over.</summary>
    public Call? FindExpired(TimeSpan now) => _open.Find(open => open.Deadline <= now);
}
