using System.Collections.Immutable;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Sync.Heads;
using OpSync.Sync.Heads.Choosing;

namespace OpSync.Grains.Heads;

/// <summary>The evidence about a chain's tip, as it is stored. The last word of the sources is not: they repeat it within
/// seconds.</summary>
internal sealed class EvidenceEntry
{
    public List<SignedBranch> Signed { get; set; } = [];

    public Instant SpokeAt { get; set; }

    public bool HasCeased { get; set; }

    public bool HasSpoken { get; set; }

    public L2BlockRef? Unsafe { get; set; }

    public L2BlockRef? Safe { get; set; }

    public List<L2BlockRef> Named { get; set; } = [];

    public List<ClientEvidence> Clients { get; set; } = [];

    public List<BlockId> Replaced { get; set; } = [];

    public ulong? Apart { get; set; }

    public ulong? Disputed { get; set; }

    public L2BlockRef? Ordered { get; set; }

    public L2BlockRef? Final { get; set; }

    public static EvidenceEntry Of(Evidence evidence) => new()
    {
        Signed = [.. evidence.Signed],
        SpokeAt = evidence.SpokeAt,
        HasCeased = evidence.HasCeased,
        HasSpoken = evidence.HasSpoken,
        Unsafe = evidence.Unsafe,
        Safe = evidence.Safe,
        Named = [.. evidence.Named],
        Clients = [.. evidence.Clients.Values],
        Replaced = [.. evidence.Replaced],
        Apart = evidence.Apart,
        Disputed = evidence.Disputed,
        Ordered = evidence.Ordered,
        Final = evidence.Final,
    };

    /// <summary>The words of clients because of which a former version refused blocks. It kept the blocks alone, and
    /// clients of former silos say it once. Where a client has executed a block, these two count for nothing.</summary>
    public static ImmutableDictionary<string, ClientEvidence> Restore(IReadOnlyCollection<BlockId> called)
    {
        ImmutableList<InvalidWord> invalid = [.. called.Select(static b => new InvalidWord(b, default))];
        return called.Count == 0 ? ImmutableDictionary<string, ClientEvidence>.Empty : ((string[])["(one)", "(another)"])
            .ToImmutableDictionary(
                static n => n, n => new ClientEvidence(new ClientWord(n, n, "", null, null, IsKept: true), invalid, default));
    }

    public Evidence ToEvidence() => new()
    {
        Signed = [.. Signed],
        SpokeAt = SpokeAt,
        HasCeased = HasCeased,
        HasSpoken = HasSpoken,
        Unsafe = Unsafe,
        Safe = Safe,
        Named = [.. Named],
        Clients = Clients.ToImmutableDictionary(static c => c.Said.Node),
        Replaced = [.. Replaced],
        Apart = Apart,
        Disputed = Disputed,
        Ordered = Ordered,
        Final = Final,
    };
}
