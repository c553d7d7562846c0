namespace OpSync.Libp2p.Protocols.Gossipsub;

/// <summary>A peer's pubsub version. Each includes the features of earlier ones.</summary>
internal enum GossipVersion : byte
{
    /// <summary>No mesh: it gets every message of its topics.</summary>
    Floodsub,

    /// <summary>Mesh and announcements.</summary>
    V10,

    V11,

    V12,
}

internal static class GossipProtocols
{
    /// <summary>In order of preference.</summary>
    public static readonly string[] All = ["/meshsub/1.2.0", "/meshsub/1.1.0", "/meshsub/1.0.0", "/floodsub/1.0.0"];

    /// <summary>The best version among protocols; null where there is none.</summary>
    public static GossipVersion? BestOf(IEnumerable<string> protocols)
    {
        int best = protocols.Select(static p => Array.IndexOf(All, p)).Where(static i => i >= 0).DefaultIfEmpty(-1).Min();
        return best < 0 ? null : (GossipVersion)(All.Length - 1 - best);
    }

    /// <summary>The version that one of <see cref="All"/> stands for.</summary>
    public static GossipVersion VersionOf(string protocol) => (GossipVersion)(All.Length - 1 - Array.IndexOf(All, protocol));
}
