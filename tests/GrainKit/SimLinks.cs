using OpSync.Codec.Primitives;
using OpSync.Contracts.Asking;
using OpSync.Contracts.Peers;
using OpSync.Grains.Peers;
using OpSync.Sync.Asking;
using OpSync.Sync.Peers;

namespace OpSync.GrainKit;

/// <summary>Stands for the connections of one life of the silo.</summary>
public sealed class SimLinks(World world) : IPeerLinks, IAsker
{
    /// <summary>Heights in which a peer looks for a hash.</summary>
    private const ulong SearchedMax = 2_000;

    private readonly Dictionary<PeerKey, LinkModel> _links = [];

    public LinkModel this[PeerKey peer] =>
        _links.GetValueOrDefault(peer) ?? (_links[peer] = new LinkModel(world, world.Record(peer.Value)));

    public void Connect(PeerKey peer, IReadOnlyList<string> addresses, long epoch) => this[peer].Dial(epoch);

    public void Release(PeerKey peer, long epoch) => this[peer].Release(epoch);

    public IReadOnlyList<string> KeepOut(PeerKey peer, DateTimeOffset? until, IReadOnlyList<string> knownFrom)
    {
        this[peer].KeepOut();
        return knownFrom;
    }

    public void Readmit(PeerKey peer) => this[peer].IsKeptOut = false;

    public bool IsGone(PeerKey peer) => false;

    public void Fetch(PeerKey peer, RangeKey range, IReadOnlyList<AskItem> items, ReplyTimeout timeout, long epoch) =>
        this[peer].Fetch(range, items, timeout);

    public int CountOpen(PeerKey peer) => this[peer].Open;

    public void Cancel(PeerKey peer, RangeKey range) => this[peer].Cancel(range);

    public void Cancel(PeerKey peer, RangeKey range, IReadOnlyList<ulong> requestIds) => this[peer].Cancel(range, requestIds);

    public async Task<Answer> AskAsync(PeerKey source, ulong chainId, Question question, long epoch)
    {
        if (!this[source].IsUp) return new Answer(FetchOutcome.NotAsked);
        PeerRecord record = world.Record(source.Value);
        PeerPlan peer = record.Plan;
        SimChain chain = world.Plan.Chain(chainId);
        record.Questions.Add(question);
        bool isSilent = peer.Manner is Manner.Silent or Manner.Trickling;
        await Task.Delay(isSilent ? question.TimeLimit : 2 * peer.Latency, world.Time);
        ulong fork = peer.IsLiar ? peer.Fork : world.Branch;
        Answer answer = question switch
        {
            _ when isSilent => new Answer(FetchOutcome.Timeout),
            HeadersQuestion headers when peer.HeadersMax > 0 => GiveHeaders(headers, peer.HeadersMax, chain, fork),
            AncestorsQuestion ancestors when peer.GivesByHash => GiveAncestors(ancestors, chain, fork),
            _ => new Answer(FetchOutcome.Unsupported),
        };
        if (question.IsTold(answer.Outcome))
            world.Reports.Post(source, new FetchEnd(answer.Outcome, 0, TimeSpan.Zero, ChainId: chainId, Number: question.Height));
        return answer;
    }

    private static Answer GiveHeaders(HeadersQuestion question, int countMax, SimChain chain, ulong fork)
    {
        if (question.Hash != chain.Hash(question.Number, fork)) return new Answer(FetchOutcome.NotFound);
        int count = Math.Min(question.Count, countMax);
        Hash32[] hashes = [.. Enumerable.Range(0, count).Select(i => chain.Hash(question.Number - (ulong)i, fork))];
        Hash32 below = chain.Hash(question.Number - (ulong)count, fork);
        return new Answer(FetchOutcome.Good, new HeadersFound(hashes, below, HasMore: count < question.Count));
    }

    private static Answer GiveAncestors(AncestorsQuestion question, SimChain chain, ulong fork)
    {
        ulong top = SearchedMax;
        while (top > 0 && chain.Hash(top, fork) != question.Hash) top--;
        IEnumerable<BlockRecord> blocks = Enumerable.Range(0, Math.Min(question.Count, (int)top))
            .Select(i => chain.Block(top - (ulong)i, fork));
        return top == 0 ? new Answer(FetchOutcome.NotFound) : new Answer(
            FetchOutcome.Good, blocks.Select(static b => new CheckedBlock(b.Id, b.ParentHash, b.Timestamp, [0])).ToArray());
    }
}
