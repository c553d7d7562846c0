using OpSync.Codec.Primitives;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Peers;
using OpSync.Grains.Peers;
using OpSync.Sync.Fetching;
using OpSync.Sync.Peers;

namespace OpSync.GrainSimulationKit;

/// <summary>Simulates the peer connections of one silo process.</summary>
internal sealed class SimLinks(GrainWorld world) : IPeerLinks, IPeerRequestSender
{
    /// <summary>Number of heights that a peer searches for a hash.</summary>
    private const ulong SearchedMax = 2_000;

    private readonly Dictionary<PeerKey, LinkModel> _links = [];

    public LinkModel this[PeerKey peer] =>
        _links.GetValueOrDefault(peer) ?? (_links[peer] = new LinkModel(world, world.Record(peer.Value)));

    public void Connect(PeerKey peer, IReadOnlyList<string> addresses, long epoch) => this[peer].Dial(epoch);

    public void Release(PeerKey peer, long epoch) => this[peer].Release(epoch);

    public IReadOnlyList<string> Block(PeerKey peer, DateTimeOffset? until, IReadOnlyList<string> knownFrom)
    {
        this[peer].KeepOut();
        return knownFrom;
    }

    public void Unblock(PeerKey peer) => this[peer].IsKeptOut = false;

    public bool IsGone(PeerKey peer) => false;

    public void Fetch(PeerKey peer, RangeKey range, IReadOnlyList<BlockRequest> items, ReplyTimeout timeout, long epoch) =>
        this[peer].Fetch(range, items, timeout);

    public int CountOpen(PeerKey peer) => this[peer].Open;

    public CallMeter? FindMeter(PeerKey peer) => this[peer].Endpoint?.Meter;

    public void Cancel(PeerKey peer, RangeKey range) => this[peer].Cancel(range);

    public void Cancel(PeerKey peer, RangeKey range, IReadOnlyList<ulong> requestIds) => this[peer].Cancel(range, requestIds);

    public async Task<PeerResponse> SendAsync(PeerKey source, ulong chainId, PeerRequest question, long epoch)
    {
        if (!this[source].IsUp) return new PeerResponse(FetchOutcome.NotAsked);
        if (question is GetReceiptsRequest receipts && this[source].Endpoint is { } endpoint)
            return await endpoint.FetchReceiptsAsync(receipts);
        PeerRecord record = world.Record(source.Value);
        PeerPlan peer = record.Plan;
        SimChain chain = world.Plan.Chain(chainId);
        record.Questions.Add(question);
        bool isSilent = peer.Manner is PeerBehavior.Silent or PeerBehavior.Trickling;
        await Task.Delay(isSilent ? question.TimeLimit : 2 * peer.Latency, world.Time);
        ulong fork = peer.IsLiar ? peer.Fork : world.Branch;
        PeerResponse answer = question switch
        {
            _ when isSilent => new PeerResponse(FetchOutcome.Timeout),
            GetHeadersRequest headers when peer.HeadersMax > 0 => GiveHeaders(headers, peer.HeadersMax, chain, fork),
            GetAncestorsRequest ancestors when peer.GivesByHash => GiveAncestors(ancestors, chain, fork),
            _ => new PeerResponse(FetchOutcome.Unsupported),
        };
        if (question.MustReport(answer.Outcome))
            world.Reports.Post(
                source, new CompletedRequest(answer.Outcome, 0, TimeSpan.Zero, ChainId: chainId, Number: question.Height));
        return answer;
    }

    private static PeerResponse GiveHeaders(GetHeadersRequest question, int countMax, SimChain chain, ulong fork)
    {
        if (question.Hash != chain.Hash(question.Number, fork)) return new PeerResponse(FetchOutcome.NotFound);
        int count = Math.Min(question.Count, countMax);
        Hash32[] hashes = [.. Enumerable.Range(0, count).Select(i => chain.Hash(question.Number - (ulong)i, fork))];
        Hash32 below = chain.Hash(question.Number - (ulong)count, fork);
        return new PeerResponse(FetchOutcome.Good, new HeadersResponse(hashes, below, HasMore: count < question.Count));
    }

    private static PeerResponse GiveAncestors(GetAncestorsRequest question, SimChain chain, ulong fork)
    {
        ulong top = SearchedMax;
        while (top > 0 && chain.Hash(top, fork) != question.Hash) top--;
        IEnumerable<BlockRecord> blocks = Enumerable.Range(0, Math.Min(question.Count, (int)top))
            .Select(i => chain.Block(top - (ulong)i, fork));
        return top == 0 ? new PeerResponse(FetchOutcome.NotFound) : new PeerResponse(
            FetchOutcome.Good, blocks.Select(static b => new CheckedBlock(b.Id, b.ParentHash, b.Timestamp, [0])).ToArray());
    }
}
