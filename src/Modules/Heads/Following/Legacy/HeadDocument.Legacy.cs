using System.Collections.Immutable;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;

namespace OpSync.Modules.Heads.Following;

// Reads documents of b6754b9c and earlier, which have no fork choice store.
internal sealed partial class HeadDocument
{
    /// <summary>Reconstructs the fork choice store from the derived values that an older version persisted.</summary>
    private ForkChoiceStore MigrateLegacyState()
    {
        BlockId[] invalidBlocks = [.. Refused?.Called ?? (Safe is null ? Refused?.Roots : null) ?? []];
        ForkChoiceStore found = new()
        {
            HasSeenSignature = Signed is not null || Unsafe?.By == HeadSource.Signature,
            Finalized = Finalized?.ToHead().Block,
            Replaced = [.. (Refused?.Roots ?? []).Except(invalidBlocks)],
            Safe = Safe?.ToHead().Block,
            Clients = VotesAgainst(invalidBlocks),
        };
        return Unsafe?.ToHead() is not { } head ? found : head.By switch
        {
            HeadSource.Signature => found with { Signed = [new SignedBranch(head.Block, (Instant)head.Since)] },
            HeadSource.Administrator => found with { AdminTarget = head.Block },
            _ => found with { Unsafe = head.Block },
        };
    }

    /// <summary>
    /// Synthesizes the INVALID votes that made an older version reject blocks. That version persisted only the blocks, and older
    /// silos report a vote only once. The two placeholder votes are ignored for a block that a client has executed.
    /// </summary>
    private static ImmutableDictionary<string, ClientObservation> VotesAgainst(BlockId[] invalidBlocks)
    {
        ImmutableList<InvalidBlockVote> invalid = [.. invalidBlocks.Select(static b => new InvalidBlockVote(b, default))];
        return invalidBlocks.Length == 0
            ? ImmutableDictionary<string, ClientObservation>.Empty
            : ((string[])["(one)", "(another)"])
                .ToImmutableDictionary(
                    static n => n,
                    n => new ClientObservation(new ClientHeadStatus(n, n, "", null, null, IsKept: true), invalid, default));
    }

    /// <param name="First">Lowest height at which the sources and the sequencer are known to have different blocks.</param>
    public sealed record SourceDispute(ulong First, ulong Common, DateTimeOffset Since);

    public sealed class RefusedEntry
    {
        public List<BlockId> Roots { get; set; } = [];

        public List<BlockId> Tips { get; set; } = [];

        public ulong Highest { get; set; }

        /// <summary>
        /// Roots that only execution clients rejected; null for none. Without a safe head there is no trusted source, so this
        /// applies to all roots; older versions did not record it.
        /// </summary>
        public List<BlockId>? Called { get; set; }
    }
}
