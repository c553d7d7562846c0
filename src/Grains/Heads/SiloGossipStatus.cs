using OpSync.Contracts.Heads;

namespace OpSync.Grains.Heads;

/// <summary>What the silos of a service say of their peers and clocks.</summary>
internal sealed class SiloGossipStatus(TimeProvider time)
{
    /// <summary>A silo that has said nothing for this long has no peers.</summary>
    private static readonly TimeSpan SiloTimeout = TimeSpan.FromSeconds(20);

    /// <summary>Without peers for so long, the sequencer's signatures are not heard here. The first time is short: some services
    /// have a source alone.</summary>
    private static readonly TimeSpan NoPeersTimeout = TimeSpan.FromHours(1), InitialNoPeersTimeout = TimeSpan.FromMinutes(1);

    /// <summary>If peers are there and no signature comes for so long, the sequencer has another key: the sources' word has to
    /// do.</summary>
    private static readonly TimeSpan NoSignatureTimeout = TimeSpan.FromHours(3);

    private readonly Dictionary<string, (int Peers, long? ClockAhead, long At)> _silos = [];
    private long _peersAt = time.GetTimestamp(), _signedAt = time.GetTimestamp();

    /// <summary>Address whose signatures come instead of the signer's; null if none is known.</summary>
    public string? UnknownSigner { get; private set; }

    /// <summary>True if L1 is to be asked for the signer soon: blocks came that somebody else signed.</summary>
    public bool HasUnknownSigner { get; private set; }

    /// <summary>Peers that pass new blocks on.</summary>
    public int Peers => ActiveSilos.Sum(static s => s.Value.Peers);

    /// <summary>What is wrong with the clock of one of them, or null.</summary>
    public string? ClockProblem => ActiveSilos.FirstOrDefault(static s => s.Value.ClockAhead is not null)
        is { Value.ClockAhead: { } ahead } skewed
        ? $"The clock of {(_silos.Count == 1 ? "this machine" : $"silo {skewed.Key}")} is about {Math.Abs(ahead)} s "
            + $"{(ahead > 0 ? "behind" : "ahead")}: set it right. New blocks are refused there, or look late"
            + $"{(_silos.Count == 1 ? "" : ", and it may take living silos for dead")}."
        : null;

    private IEnumerable<KeyValuePair<string, (int Peers, long? ClockAhead, long At)>> ActiveSilos =>
        _silos.Where(s => time.GetElapsedTime(s.Value.At) < SiloTimeout);

    public void Apply(GossipedBlocks gossip)
    {
        long now = time.GetTimestamp();
        _silos[gossip.Silo] = (gossip.MeshPeers, gossip.ClockAhead, now);
        if (gossip.MeshPeers > 0) _peersAt = now;
        if (gossip.Blocks.Length > 0) _signedAt = now;
        UnknownSigner = gossip.Blocks.Length > 0 ? null : gossip.UnknownSigner ?? UnknownSigner;
        HasUnknownSigner = gossip.HasUnknownSigner;
    }

    /// <summary>True if the sequencer's signatures are not heard here.</summary>
    /// <param name="isNew">True if none ever was.</param>
    public bool IsGossipUnavailable(bool isNew) => time.GetElapsedTime(_peersAt) > (isNew ? InitialNoPeersTimeout : NoPeersTimeout)
        || time.GetElapsedTime(_signedAt) > NoSignatureTimeout;
}
