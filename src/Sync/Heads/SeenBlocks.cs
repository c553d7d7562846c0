using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads;

/// <summary>The blocks that were taken on one gossip topic, by height. A sequencer that signs many blocks of one height must not
/// fill anybody's disk (op-node p2p/gossip.go).</summary>
/// <param name="heights">Heights remembered; the one used longest ago is forgotten first.</param>
public sealed class SeenBlocks(int heights = SeenBlocks.HeightsMin)
{
    /// <summary>Heights remembered at least, as many as op-node remembers.</summary>
    public const int HeightsMin = 1_000;

    /// <summary>Blocks taken of one height.</summary>
    public const int OfHeightMax = 6;

    private readonly Dictionary<ulong, LinkedListNode<(ulong Number, List<Hash32> Hashes)>> _heights = [];
    private readonly LinkedList<(ulong Number, List<Hash32> Hashes)> _byUse = new();   // latest first

    /// <summary>For the blocks of a chain: remembers each height whose block is young enough to be taken.</summary>
    public static SeenBlocks Of(ChainSpec chain)
    {
        TimeSpan young = TimeSpan.FromSeconds(GossipTimes.PastMaxSeconds + GossipTimes.FutureMaxSeconds);
        return new((int)Math.Max(HeightsMin, chain.BlocksIn(young, ulong.MaxValue)));
    }

    /// <summary>Judges a block that broke no other rule, and remembers it if it is taken.</summary>
    public GossipRule Validate(BlockId block)
    {
        if (!_heights.TryGetValue(block.Number, out LinkedListNode<(ulong Number, List<Hash32> Hashes)>? height))
        {
            if (_heights.Count == heights)
            {
                _heights.Remove(_byUse.Last!.Value.Number);
                _byUse.RemoveLast();
            }

            _heights[block.Number] = height = _byUse.AddFirst((block.Number, new List<Hash32>(1)));
        }
        else
        {
            _byUse.Remove(height);
            _byUse.AddFirst(height);
        }

        List<Hash32> hashes = height.Value.Hashes;
        if (hashes.Count >= OfHeightMax) return GossipRule.TooManyOfHeight;
        if (hashes.Contains(block.Hash)) return GossipRule.Seen;
        hashes.Add(block.Hash);
        return GossipRule.None;
    }
}
