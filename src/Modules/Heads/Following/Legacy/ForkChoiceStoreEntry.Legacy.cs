using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;

namespace OpSync.Modules.Heads.Following;

// The keys that only earlier releases write. They stay declared so that they are not reused with another meaning.
internal sealed partial class ForkChoiceStoreEntry
{
    public L2BlockRef? Safe { get; set; }

    public Instant? SpokeAt { get; set; }

    public bool? HasCeased { get; set; }

    public bool? HasSeenLiveL1 { get; set; }

    public bool? IsSupernode { get; set; }

    public List<SourceRecord>? Sources { get; set; }

    public List<L2BlockRef>? Named { get; set; }

    /// <summary>Set while the sources contradicted the sequencer.</summary>
    public ulong? Apart { get; set; }

    public ulong? Disputed { get; set; }

    /// <summary>Keeps the branch of a source that lacked a hardfork before OpSync was upgraded.</summary>
    private OutdatedBranch? MigrateSuspect() => Sources?
        .Where(static s => s.Suspect is not null || s.MismatchHeight is not null)
        .Select(static s => new OutdatedBranch(s.MismatchHeight ?? s.Suspect!.Value.Number, s.Suspect, s.Id))
        .MaxBy(static b => b.Block is not null);

    /// <param name="Suspect">The first unsigned safe block that the source reported past a mismatched hardfork.</param>
    /// <param name="MismatchHeight">The activation height of that hardfork.</param>
    public sealed record SourceRecord(
        string Id, bool IsSupernode, bool IsInTie, BlockId? Suspect, bool IsFlapping, bool MayDisagree, ulong? MismatchHeight);
}
