using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Libp2p.Identity;

namespace OpSync.Modules.Heads.Gossip;

/// <summary>
/// Tracks peers that sent blocks from an unknown signer. That is misbehavior only if the known signer keeps signing; otherwise
/// the signer has been rotated and this node has not learned of it yet.
/// </summary>
internal sealed class UnknownSignerTracker
{
    private const int PeersMax = 64;

    private readonly Dictionary<PeerId, (Address Signer, long At)> _peers = [];

    /// <summary>An unknown signer whose blocks several peers sent, or null.</summary>
    public Address? Common
    {
        get
        {
            Address[] common =
                [.. _peers.Values.CountBy(static p => p.Signer).Where(static s => s.Value > 1).Select(static s => s.Key)];
            return common.Length > 0 ? common[0] : null;
        }
    }

    /// <summary>True if any peer sent such a block.</summary>
    public bool Any => _peers.Count > 0;

    /// <summary>Records a peer that sent such a block.</summary>
    public void Add(PeerId peer, Address signer, long unixSeconds)
    {
        if (_peers.Count < PeersMax) _peers.TryAdd(peer, (signer, unixSeconds));
    }

    /// <summary>
    /// Processes a block from the known signer. Peers that sent an unknown signer's block clearly before its timestamp have
    /// misbehaved.
    /// </summary>
    /// <param name="signers">The signers whose blocks an honest peer may relay.</param>
    /// <returns>The misbehaving peers, which are no longer tracked.</returns>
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
