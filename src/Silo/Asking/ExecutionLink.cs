using System.Net;
using System.Runtime.CompilerServices;
using OpSync.Codec.Bulk;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Asking;
using OpSync.Contracts.Peers;
using OpSync.Devp2p.Eth;
using OpSync.Devp2p.Records;
using OpSync.Devp2p.Rlpx;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Peers;

namespace OpSync.Silo.Asking;

/// <summary>The link to one execution client: keeps it connected, and asks it for headers and bodies.</summary>
internal sealed class ExecutionLink(PeerKey key, ExecutionNetwork nodes, LinkContext context) : SourceLink(key, context)
{
    /// <summary>Blocks in one request. op-geth asks others for as many.</summary>
    private const int SpanMax = 128;

    private const int AgentLengthMax = 64;

    private volatile EnodeUrl[] _addresses = [];
    private volatile Connected? _connected;
    private volatile string _problem = "not connected yet";
    private int _guess;        // the chain to name to a client that waits for us to speak first
    private TimeSpan _rest;    // until one of its addresses may be dialled again

    private sealed record Connected(ExecutionNetwork.Member Member, EthPeer Peer);

    public override bool IsWhole => true;

    protected override LinkState State => _connected is { Peer.End: null } now
        ? new LinkState(
            true, "", Identified: true, [now.Member.ChainId], Short(now.Peer.ClientName), MayGrantMore: true,
            [now.Member.ChainId], Site)
        : new LinkState(false, _problem, Identified: false, [], "");

    public override void Connect(IReadOnlyList<string> addresses)
    {
        _addresses = [.. addresses.Select(static a => EnodeUrl.TryParse(a, out EnodeUrl? url) ? url : null).OfType<EnodeUrl>()];
        Maintain();
    }

    public override int SpanBlocksMax(ulong chainId) => SpanMax;

    /// <summary>Half of what an answer may have, as blocks differ in size.</summary>
    public override int SpanBytesMax => 1 << 20;

    public override async IAsyncEnumerable<SpanPart> Request(
        RangeKey range, ulong first, int count, int bytesMax, ReadReservation reservation,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (_connected is not { } now || now.Member.ChainId != range.ChainId)
        {
            yield return SpanPart.EndAll(FetchOutcome.NotAsked);
            yield break;
        }

        long started = Time.GetTimestamp();
        using ExecutionBlocks blocks = new(now.Peer, new HeadersQuery(first, null, count), reservation, Options.ReadTimeout);
        FetchOutcome outcome = await blocks.BeginAsync(cancellationToken).ConfigureAwait(false);
        for (int i = 0; outcome is FetchOutcome.Good or FetchOutcome.NotFound && i < blocks.Count; i++)
        {
            (outcome, PlainBlock? block) = await blocks.TakeAsync(i, cancellationToken).ConfigureAwait(false);
            if (block is { } found)
            {
                TimeSpan elapsed = Time.GetElapsedTime(started) - reservation.Waited;
                yield return new SpanPart(found.Buffer, elapsed, elapsed, PlainSize: found.Size);
            }
            else if (outcome == FetchOutcome.NotFound)
            {
                yield return SpanPart.Gap(outcome);
            }
        }

        yield return SpanPart.EndAll(outcome == FetchOutcome.Good ? FetchOutcome.NotFound : outcome);
    }

    public override async Task<Answer> AskAsync(
        ChainSpec chain, Question question, ReadReservation room, CancellationToken cancellationToken)
    {
        if (_connected is not { } now || now.Member.ChainId != chain.ChainId) return new Answer(FetchOutcome.NotAsked);
        return question switch
        {
            HeadersQuestion headers => await GetHeadersAsync(now.Peer, headers, cancellationToken).ConfigureAwait(false),
            BlockQuestion block => await GetBlocksAsync(
                now.Peer, new HeadersQuery(block.Number, block.Hash, 1), chain, room, cancellationToken).ConfigureAwait(false),
            AncestorsQuestion ancestors => await GetBlocksAsync(
                now.Peer, new HeadersQuery(0, ancestors.Hash, Math.Min(ancestors.Count, SpanMax), IsDownwards: true), chain, room,
                cancellationToken).ConfigureAwait(false),
            ReceiptsQuestion receipts =>
                await GetReceiptsAsync(now.Peer, receipts, room, cancellationToken).ConfigureAwait(false),
            _ => new Answer(FetchOutcome.Unsupported),
        };
    }

    protected override void OnStopped()
    {
        _connected?.Peer.Close(EndCause.Closed, DisconnectReason.Requested);
        nodes.Forget(this);
    }

    private string? Site => Array.Find(_addresses, static a => IPAddress.TryParse(a.Host, out _)) is { } url
        ? AddressScope.Subnet(IPAddress.Parse(url.Host)).ToString() : null;

    private static string Short(string text) => text.Length > AgentLengthMax ? text[..AgentLengthMax] : text;

    private async Task<Answer> GetHeadersAsync(EthPeer peer, HeadersQuestion question, CancellationToken cancellationToken)
    {
        HeadersQuery query = new(question.Number, null, question.Count, IsDownwards: true);
        using EthReply reply = await peer.GetHeadersAsync(query, question.TimeLimit, cancellationToken).ConfigureAwait(false);
        if (reply is not { Outcome: EthOutcome.Ok, Items: { } items }) return new Answer(FetchOutcomes.Of(reply.Outcome));
        if (!query.TryMatch(items, out HeaderFacts[]? headers)) return new Answer(FetchOutcome.Malformed);

        // A block of another fork is no lie.
        if (headers.Length == 0 || (question.Hash is { } hash && headers[0].Hash != hash))
            return new Answer(FetchOutcome.NotFound);
        return new Answer(
            FetchOutcome.Good, new HeadersFound(
                [.. headers.Select(static h => h.Hash)], headers[^1].ParentHash, HasMore: headers.Length < question.Count));
    }

    private static async Task<Answer> GetReceiptsAsync(
        EthPeer peer, ReceiptsQuestion question, ReadReservation room, CancellationToken cancellationToken)
    {
        Hash32[] hashes = [.. question.Blocks.Select(static b => b.Block.Hash)];
        using EthReply reply = await peer.GetReceiptsAsync(hashes, question.TimeLimit, cancellationToken).ConfigureAwait(false);
        if (reply is not { Outcome: EthOutcome.Ok, Items: { } items }) return new Answer(FetchOutcomes.Of(reply.Outcome));
        ReadOnlyMemory<byte>[] lists = [.. Enumerable.Range(0, items.Count).Select(i => items[i])];
        long missing = lists.Sum(static l => (long)l.Length) - room.Paid.Count;
        if (missing > 0) await room.ExtendAsync((int)missing, cancellationToken).ConfigureAwait(false);
        return FetchOutcomes.Of(question.Check(lists));
    }

    private async Task<Answer> GetBlocksAsync(
        EthPeer peer, HeadersQuery query, ChainSpec chain, ReadReservation room, CancellationToken cancellationToken)
    {
        using ExecutionBlocks blocks = new(peer, query, room, Options.ReadTimeout);
        FetchOutcome outcome = await blocks.BeginAsync(cancellationToken).ConfigureAwait(false);
        List<CheckedBlock> found = [];
        while (outcome == FetchOutcome.Good && found.Count < blocks.Count)
        {
            (outcome, PlainBlock? block) = await blocks.TakeAsync(found.Count, cancellationToken).ConfigureAwait(false);
            if (block is not { } plain) break;
            byte[] wire = PayloadResponse.Pack(plain.Bytes);
            plain.Buffer.Dispose();
            Answer one = FetchOutcomes.Of(new BlockQuestion(blocks.NumberOf(found.Count)).Check(wire, chain), isOwnForm: false);
            outcome = one.Outcome;
            if (one.Value is CheckedBlock[] and [var good]) found.Add(good);
        }

        return found.Count > 0 ? new Answer(FetchOutcome.Good, found.ToArray()) : new Answer(outcome);
    }

    protected override async Task<TimeSpan?> ReachAsync()
    {
        if (_connected?.Peer.End is { } end) _problem = Describe(end);
        _connected = Find() ?? await DialAsync().ConfigureAwait(false);
        return _connected is null ? _rest : null;
    }

    /// <summary>A connection that is there already, whoever dialled.</summary>
    private Connected? Find()
    {
        foreach (ExecutionNetwork.Member member in nodes.Members)
        {
            if (member.Node.Peers.FirstOrDefault(p => p.End is null && ExecutionKey.Of(p.Key.Id) == Key) is { } peer)
                return new Connected(member, peer);
        }

        return null;
    }

    /// <summary>A name service that is silent keeps no address that is known from being dialled.</summary>
    private async Task<IPEndPoint[]> ResolveAsync(EnodeUrl[] urls)
    {
        Task<IPEndPoint[]>[] lookups = [.. urls.Select(u => nodes.ResolveAsync(u, Stopped))];
        Task all = Task.WhenAll(lookups);
        await all.WaitAsync(TimeSpan.FromSeconds(2), Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        IPEndPoint[] found = await JoinAsync(lookups.Where(static l => l.IsCompletedSuccessfully)).ConfigureAwait(false);
        return found is [] ? await JoinAsync(lookups).ConfigureAwait(false) : found;

        static async Task<IPEndPoint[]> JoinAsync(IEnumerable<Task<IPEndPoint[]>> some) =>
            [.. (await Task.WhenAll(some).ConfigureAwait(false)).SelectMany(static a => a)];
    }

    /// <summary>Dials the client at each address of each name: one of a family that it does not listen on leads
    /// nowhere.</summary>
    private async Task<Connected?> DialAsync()
    {
        _rest = TimeSpan.Zero;
        EnodeUrl[] urls = nodes.Members.Count > 0 ? _addresses : [];
        IPEndPoint[] addresses = await ResolveAsync(urls).ConfigureAwait(false);
        if (addresses is [])
        {
            if (urls is [.., var last]) _problem = $"{last.Host} has no address";
            return null;
        }

        ExecutionNetwork.Member member = nodes.Members[_guess % nodes.Members.Count];
        ConnectResult? result = await nodes.DialAsync(member, urls[0].PublicKey, addresses, Stopped).ConfigureAwait(false);
        _rest = addresses.Max(nodes.RestOf);
        if (result is null) return null;
        if (result.Peer is not null) return Find();
        _problem = Describe(result.End!);
        Log.DialFailed(Logger, Key.Value, _problem);
        if (result.End!.Cause == EndCause.OtherChain) _guess++;
        return null;
    }

    private static string Describe(ConnectionEnd end) => end switch
    {
        { Reason: DisconnectReason.TooManyPeers } => "has too many peers; it is asked again later",
        { Cause: EndCause.Unreachable } => "cannot be reached",
        { Cause: EndCause.TooSlow } => "does not answer in time",
        { Cause: EndCause.BadHandshake } => "another node answers at this address, or none that speaks devp2p",
        { Cause: EndCause.NoCommonProtocol } => "does not speak eth/69",
        { Cause: EndCause.OtherChain } => "is of another chain",
        { Cause: EndCause.OtherForks } => "follows other forks: one of the two lacks an upgrade",
        { Reason: { } reason } => $"hung up: {reason}",
        _ => $"hung up: {end.Cause}",
    };
}
