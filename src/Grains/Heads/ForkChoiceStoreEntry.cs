using System.Collections.Immutable;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Sync.Heads;
using OpSync.Sync.Heads.ForkChoice;

namespace OpSync.Grains.Heads;

/// <summary>
/// Persisted form of a chain's fork choice store. The latest report of the trusted sources is omitted, because they repeat it
/// within seconds.
/// </summary>
internal sealed class ForkChoiceStoreEntry
{
    public List<SignedBranch> Signed { get; set; } = [];

    public Instant SpokeAt { get; set; }

    public bool HasCeased { get; set; }

    public bool HasSpoken { get; set; }

    public L2BlockRef? Unsafe { get; set; }

    public L2BlockRef? Safe { get; set; }

    /// <summary>Null in documents of 3a1ee15b and earlier.</summary>
    public bool? IsSupernode { get; set; }

    /// <summary>Null in documents of 3a1ee15b and earlier.</summary>
    public List<SourceRecord>? Sources { get; set; }

    public List<L2BlockRef> Named { get; set; } = [];

    public List<ClientObservation> Clients { get; set; } = [];

    public List<BlockId> Replaced { get; set; } = [];

    public ulong? Apart { get; set; }

    public ulong? Disputed { get; set; }

    public L2BlockRef? Ordered { get; set; }

    public L2BlockRef? Final { get; set; }

    public static ForkChoiceStoreEntry From(ForkChoiceStore store) => new()
    {
        Signed = [.. store.Signed],
        SpokeAt = store.LastSignedAt,
        HasCeased = store.IsSequencerInactive,
        HasSpoken = store.HasSeenSignature,
        Unsafe = store.Unsafe,
        Safe = store.Safe,
        IsSupernode = store.IsSupernode,
        Sources = [.. store.Sources],
        Named = [.. store.SourceBlocks],
        Clients = [.. store.Clients.Values],
        Replaced = [.. store.Replaced],
        Apart = store.DivergedAt,
        Disputed = store.Disputed,
        Ordered = store.AdminTarget,
        Final = store.Finalized,
    };

    public ForkChoiceStore ToStore() => new()
    {
        Signed = [.. Signed],
        LastSignedAt = SpokeAt,
        IsSequencerInactive = HasCeased,
        HasSeenSignature = HasSpoken,
        Unsafe = Unsafe,
        Safe = Safe,
        IsSupernode = IsSupernode ?? Replaced.Count > 0,
        Sources = [.. Sources ?? []],
        SourceBlocks = [.. Named],
        Clients = Clients.ToImmutableDictionary(static c => c.Status.Node),
        Replaced = [.. Replaced],
        DivergedAt = Apart,
        Disputed = Disputed,
        AdminTarget = Ordered,
        Finalized = Final,
    };
}
