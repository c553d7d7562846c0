using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Modules.Heads.GossipRules;

/// <summary>
/// Tracks the accepted blocks of one gossip topic by height, so that an equivocating sequencer cannot fill the disk (op-node
/// p2p/gossip.go).
/// </summary>
/// <param name="heights">Capacity of the LRU cache, in heights.</param>
internal sealed class SeenBlocks(int heights = SeenBlocks.HeightsMin)
{
    /// <summary>Minimum capacity, as in op-node.</summary>
    public const int HeightsMin = 1_000;

    /// <summary>Maximum number of accepted blocks per height.</summary>
    public const int OfHeightMax = 6;

    private readonly Dictionary<ulong, LinkedListNode<(ulong Number, List<Hash32> Hashes)>> _heights = [];
    private readonly LinkedList<(ulong Number, List<Hash32> Hashes)> _byUse = new();   // latest first

    /// <summary>Creates a cache that covers all heights whose timestamps gossip accepts.</summary>
    public static SeenBlocks Of(ChainSpec chain)
    {
        TimeSpan young = TimeSpan.FromSeconds(GossipTimes.PastMaxSeconds + GossipTimes.FutureMaxSeconds);
        return new((int)Math.Max(HeightsMin, chain.BlocksIn(young, ulong.MaxValue)));
    }

    /// <summary>Validates a block that passed all other rules, and records it if it is accepted.</summary>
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
