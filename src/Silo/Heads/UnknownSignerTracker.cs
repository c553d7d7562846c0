using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Libp2p.Identity;

namespace OpSync.Silo.Heads;

/// <summary>Peers that sent blocks which somebody else than the known signer signed. That is a lie only if the known signer still
/// signs: else it has changed, and it is us who have not heard of it.</summary>
internal sealed class UnknownSignerTracker
{
    private const int PeersMax = 64;

    private readonly Dictionary<PeerId, (Address Signer, long At)> _peers = [];

    /// <summary>Whose signatures several peers sent; null if there is no such signer.</summary>
    public Address? Common
    {
        get
        {
            Address[] common =
                [.. _peers.Values.CountBy(static p => p.Signer).Where(static s => s.Value > 1).Select(static s => s.Key)];
            return common.Length > 0 ? common[0] : null;
        }
    }

    /// <summary>True if anybody sent such a block.</summary>
    public bool Any => _peers.Count > 0;

    /// <summary>A peer sent such a block.</summary>
    public void Add(PeerId peer, Address signer, long unixSeconds)
    {
        if (_peers.Count < PeersMax) _peers.TryAdd(peer, (signer, unixSeconds));
    }

    /// <summary>The known signer signed a block: whoever sent a strange one clearly before its time lied.</summary>
    /// <param name="signers">Whose signatures count by now.</param>
    /// <returns>The liars, which are forgotten here.</returns>
    public IReadOnlyList<PeerId> TakeOffenders(ulong timestamp, BlockSigners signers)
    {
        List<PeerId> offenders = [];
        foreach ((PeerId peer, (Address signer, long at)) in _peers)
        {
            if (timestamp <= (ulong)(at + GossipTimes.FutureMaxSeconds)) continue;
            _peers.Remove(peer);
            if (!signers.Contains(signer)) offenders.Add(peer);
        }

        return offenders;
    }
}
