using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Modules.Heads.ForkChoice;

namespace OpSync.Modules.Heads.Following;

/// <summary>Tracks the gossip peers, clock skew and stored blocks that each silo reports.</summary>
internal sealed class SiloGossipStatus(TimeProvider time)
{
    /// <summary>Number of stored blocks that can be confirmed. Silos request that within a second of receiving a block.</summary>
    private const int StoredMax = 64;

    /// <summary>A silo that has not reported for this long is treated as having no peers.</summary>
    private static readonly TimeSpan SiloTimeout = TimeSpan.FromSeconds(20);

    private readonly Dictionary<string, (GossipedBlocks Report, long At)> _silos = [];
    private readonly Queue<BlockId> _stored = new();
    private long _peersAt = time.GetTimestamp();
    private long _silentSince = time.GetTimestamp();
    private bool _hasReceived;

    public BlockOriginCounter Origins { get; } = new();

    /// <summary>Address that signs blocks in place of the known signer; null if none is known.</summary>
    public string? UnknownSigner { get; private set; }

    /// <summary>True if blocks from another signer arrived, so the signer should be reread from L1 soon.</summary>
    public bool HasUnknownSigner { get; private set; }

    /// <summary>Total number of mesh peers.</summary>
    public int Peers => ActiveSilos.Sum(static s => s.Value.Report.MeshPeers);

    /// <summary>Describes the clock skew of one of the silos, or null.</summary>
    public string? ClockProblem => ActiveSilos.FirstOrDefault(static s => s.Value.Report.ClockAhead is not null)
        is { Value.Report.ClockAhead: { } ahead } skewed
        ? DescribeSkew(skewed.Key, ahead)
        : null;

    private IEnumerable<KeyValuePair<string, (GossipedBlocks Report, long At)>> ActiveSilos =>
        _silos.Where(s => time.GetElapsedTime(s.Value.At) < SiloTimeout);

    /// <summary>True if no silo has had a mesh peer recently.</summary>
    public bool IsGossipUnavailable => time.GetElapsedTime(_peersAt) > ForkChoiceTimeouts.Default.FirstPeer;

    public void Apply(GossipedBlocks gossip)
    {
        long now = time.GetTimestamp();
        _silos[gossip.Silo] = (gossip, now);
        if (gossip.MeshPeers > 0) _peersAt = now;
        bool hasBlocks = gossip.Blocks.Length > 0 || gossip.Deferred is [_, ..];
        UnknownSigner = hasBlocks ? null : gossip.UnknownSigner ?? UnknownSigner;
        HasUnknownSigner = gossip.HasUnknownSigner;
        foreach (GossipedBlock stored in gossip.Blocks.Where(static b => b.IsStored)) _stored.Enqueue(stored.Block.Id);
        while (_stored.Count > StoredMax) _stored.Dequeue();

        // A block without a sender was polled from a peer, because gossip was silent.
        foreach (GossipedBlock received in gossip.Blocks.Where(static b => b.From is not null))
        {
            _silentSince = now;
            _hasReceived = true;
            Origins.OnGossiped(received.Block.Id.Number);
        }
    }

    /// <summary>Returns those of the blocks that a silo has recently reported as stored.</summary>
    public BlockId[] FindStored(BlockId[] blocks) => Array.FindAll(blocks, _stored.Contains);

    /// <summary>Returns null if no active silo has reported its peers.</summary>
    public GossipReport? BuildReport()
    {
        GossipPeerCounts[] silos = [.. ActiveSilos.Select(static s => s.Value.Report.Peers).OfType<GossipPeerCounts>()];
        if (silos.Length == 0) return null;
        int[] subscribers =
            [.. silos[0].Subscribers.Select((_, topic) => silos.Max(s => s.Subscribers.ElementAtOrDefault(topic)))];
        return new GossipReport
        {
            Peers = new GossipPeerCounts(silos.Any(static s => s.IsConfigured), silos.Max(static s => s.Connected), subscribers),
            SilentFor = time.GetElapsedTime(_silentSince),
            HasReceived = _hasReceived,
            HasUnknownSigner = ActiveSilos.Any(static s => s.Value.Report.HasUnknownSigner),
            GossipedBlocks = Origins.Gossiped,
            FetchedBlocks = Origins.Fetched,
        };
    }

    private string DescribeSkew(string silo, long ahead) =>
        $"The clock of {(_silos.Count == 1 ? "this machine" : $"silo {silo}")} is about {Math.Abs(ahead)} s "
        + $"{(ahead > 0 ? "behind" : "ahead")}: correct it. New blocks are rejected there or appear to be late"
        + $"{(_silos.Count == 1 ? "" : ", and the silo may declare healthy silos dead")}.";
}
