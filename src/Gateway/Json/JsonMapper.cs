using OpSync.Codec.OpStack;
using OpSync.Contracts;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;

namespace OpSync.Gateway.Json;

/// <summary>Maps grain messages to REST models.</summary>
internal static class JsonMapper
{
    private static readonly TrustRank[] Ranks =
        [TrustRank.Caller, TrustRank.Signed, TrustRank.Configured, TrustRank.Safe, TrustRank.Finalized];

    public static string RankName(TrustRank rank) => Ranks.Contains(rank) ? EnumText<TrustRank>.Of(rank) : "unknown";

    public static TrustRank? Rank(string name) =>
        Array.Find(Ranks, r => RankName(r) == name) is not TrustRank.None and var rank ? rank : null;

    public static AnchorJson Anchor(Anchor anchor) =>
        new() { Number = anchor.Block.Number, Hash = anchor.Block.Hash.ToString(), Rank = RankName(anchor.Rank) };

    public static IslandJson Run(BlockRun run) =>
        new() { First = run.Range.First, Last = run.Range.Last, LastHash = run.LastHash.ToString() };

    public static TargetJson Target(ulong chainId, TargetReport report) => new()
    {
        Hash = report.Hash.ToString(),
        Number = report.Number,
        State = EnumText<TargetState>.Of(report.State),
        Asked = report.Asked,
        Range = report.RangeId is { } range ? RangeName.Format(chainId, range) : null,
        Began = report.Began,
        Ended = report.Ended,
        Deadline = report.Deadline,
        Note = report.Text,
        PostedBy = report.PostedBy,
    };

    public static BlockedJson Blocked(BlockedEntry entry) => new()
    {
        Subject = entry.Subject,
        Kind = entry switch
        {
            { IsPeer: true } => "peer",
            _ when entry.Subject.Contains('/', StringComparison.Ordinal) => "subnet",
            _ => "address",
        },
        ByOperator = entry.ByOperator,
        Until = entry.Until,
        Addresses = entry.From,
    };

    /// <summary>Adds the heads and sync status to a chain summary.</summary>
    public static ChainJson WithHeads(
        this ChainJson chain, HeadsReport report, ChainSpec spec, DateTimeOffset now) => chain with
        {
            StoredAt = report is { State: >= FollowState.Behind, Stored: { } stored } ? spec.TimeOf(stored.Number) : null,
            State = EnumText<FollowState>.Of(report.State),
            Note = report.Text.Length == 0 ? null : report.Text,
            Unsafe = report.Unsafe is { } head
            ? new HeadJson { Number = head.Id.Number, Hash = head.Id.Hash.ToString(), Timestamp = head.Block.Timestamp }
            : null,
            LocalSafe = report.LocalSafe,
            FinalityWait = report.FinalityWait ?? report.FinalityNotice,
            SourceAnswers = report.Source is { } source ? source.Problem is null : null,
            Sources = SourcesOf(report),
            From = report.From,
            Missing = report.Missing,
            Lag = report.Unsafe is { } tip ? Math.Max(0, now.ToUnixTimeSeconds() - (long)tip.Block.Timestamp) : null,
            Signer = report.Signer is { } address
            ? new SignerJson { Address = address, From = report.SignerFrom, ReadAt = report.SignerReadAt }
            : null,
        };

    private static SourceJson[]? SourcesOf(HeadsReport report) => report.Sources is [] ? null :
    [
        .. report.Sources.Select(static s => new SourceJson
        {
            Kind = EnumText<SourceKind>.Of(s.Kind),
            Host = s.Host,
            Problem = s.Problem,
            Safe = s.Safe,
            Evidence = s.HasProof switch
            {
                true => SourceJson.ProofEvidence,
                false => SourceJson.InferenceEvidence,
                null => null,
            },
            LacksSafeHeadDatabase = s.LacksSafeHeadDatabase,
            ProofProblem = s.ProofProblem,
        }),
    ];

    public static ReorganisationJson Reorg(string chain, Reorg one) => new()
    {
        Chain = chain,
        Sequence = one.Sequence,
        First = one.First,
        Left = one.Left,
        Taken = one.Taken,
        At = one.At,
    };
}
