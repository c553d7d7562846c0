using System.Globalization;

namespace OpSync.Codec.OpStack;

/// <summary>Names of the gossip topics on which a sequencer publishes its blocks: one for each layout of payloads (op-node
/// p2p/gossip.go).</summary>
public static class BlockTopic
{
    /// <summary>The layouts, oldest first.</summary>
    public static IReadOnlyList<PayloadVersion> Versions => PayloadVersions.All;

    /// <summary>The topic of a chain and a layout.</summary>
    public static string Name(ulong chainId, PayloadVersion version) =>
        string.Create(CultureInfo.InvariantCulture, $"/optimism/{chainId}/{(int)version - 1}/blocks");
}
