using System.Collections.Immutable;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;

namespace OpSync.Modules.Heads.Following;

/// <summary>
/// Persisted form of a chain's fork choice store. The reports of the trusted sources are omitted, because they repeat them within
/// seconds.
/// </summary>
internal sealed partial class ForkChoiceStoreEntry
{
    public List<SignedBranch> Signed { get; set; } = [];

    public bool HasSpoken { get; set; }

    public L2BlockRef? Unsafe { get; set; }

    /// <summary>Null up to 0.4.0.</summary>
    public SafeHeadHold? SafeHold { get; set; }

    public List<ClientObservation> Clients { get; set; } = [];

    public List<BlockId> Replaced { get; set; } = [];

    public OutdatedBranch? Outdated { get; set; }

    public List<ObservedClaim>? DelayedClaims { get; set; }

    public L2BlockRef? Ordered { get; set; }

    public L2BlockRef? Final { get; set; }

    public static ForkChoiceStoreEntry From(ForkChoiceStore store) => new()
    {
        Signed = [.. store.Signed],
        HasSpoken = store.HasSeenSignature,
        Unsafe = store.Unsafe,
        SafeHold = store.SafeHold,
        Clients = [.. store.Clients.Values],
        Replaced = [.. store.Replaced],
        Outdated = store.Outdated,
        DelayedClaims = store.DelayedClaims.IsEmpty ? null : [.. store.DelayedClaims],
        Ordered = store.AdminTarget,
        Final = store.Finalized,
    };

    /// <param name="safe">The published safe head.</param>
    public ForkChoiceStore ToStore(L2BlockRef? safe) => new()
    {
        Signed = [.. Signed],
        HasSeenSignature = HasSpoken,
        Unsafe = Apart is null && Disputed is null ? Unsafe : null,
        Safe = safe,
        SafeHold = SafeHold,
        Clients = Clients.ToImmutableDictionary(static c => c.Status.Node),
        Replaced = [.. Replaced],
        Outdated = Outdated ?? MigrateSuspect(),
        DelayedClaims = [.. DelayedClaims ?? []],
        AdminTarget = Ordered,
        Finalized = Final,
    };
}
