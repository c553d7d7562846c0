using OpSync.Codec.Primitives;
using OpSync.Libp2p.Identity;

namespace OpSync.Modules.Heads.Gossip;

/// <summary>Keeps one block per peer until the next report, so that no peer can displace another's. Thread-safe.</summary>
internal sealed class BlockSampler
{
    private const int PeersMax = 256;

    private readonly Dictionary<PeerId, BlockId> _blocks = [];
    private readonly Lock _lock = new();

    /// <summary>True if <see cref="Add"/> would keep this peer's block.</summary>
    public bool HasRoomFor(PeerId peer)
    {
        lock (_lock) return _blocks.Count < PeersMax && !_blocks.ContainsKey(peer);
    }

    public void Add(PeerId peer, BlockId block)
    {
        lock (_lock)
        {
            if (HasRoomFor(peer)) _blocks.Add(peer, block);
        }
    }

    /// <summary>Removes the blocks, and returns them in ascending order.</summary>
    public BlockId[] Drain()
    {
        lock (_lock)
        {
            BlockId[] blocks = [.. _blocks.Values.Distinct().OrderBy(static b => b.Number)];
            _blocks.Clear();
            return blocks;
        }
    }
}
