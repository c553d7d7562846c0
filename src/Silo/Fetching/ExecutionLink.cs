using System.Net;
using System.Runtime.CompilerServices;
using OpSync.Codec.Bulk;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Devp2p.Eth;
using OpSync.Devp2p.Records;
using OpSync.Devp2p.Rlpx;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Peers;

namespace OpSync.Silo.Fetching;

/// <summary>The link to one execution client. Maintains the connection and requests headers and bodies.</summary>
internal sealed class ExecutionLink(PeerKey key, ExecutionNetwork network, LinkContext context) : SourceLink(key, context)
{
    /// <summary>Maximum number of blocks per request, as in op-geth.</summary>
    private const int SpanMax = 128;

    private const int AgentLengthMax = 64;

    private volatile EnodeUrl[] _addresses = [];
    private volatile Connected? _connected;
    private volatile string _problem = "not connected yet";
    private int _chainGuess;        // the chain to announce to a client that waits for our status first
    private TimeSpan _redialDelay;    // time until its addresses may be dialed again

    private sealed record Connected(ExecutionNetwork.Member Member, EthPeer Peer);

    public override bool RespondsInOneBatch => true;

    protected override LinkState State => _connected is { Peer.End: null } connection
        ? new LinkState(
            true, "", Identified: true, [connection.Member.ChainId], Truncate(connection.Peer.ClientName), MayGrantMore: true,
            [connection.Member.ChainId], Site)
        : new LinkState(false, _problem, Identified: false, [], "");

    public override void Connect(IReadOnlyList<string> addresses)
    {
        _addresses = [.. addresses.Select(static a => EnodeUrl.TryParse(a, out EnodeUrl? url) ? url : null).OfType<EnodeUrl>()];
        Maintain();
    }

    public override int SpanBlocksMax(ulong chainId) => SpanMax;

    /// <summary>Half of the response size limit, because block sizes vary.</summary>
    public override int SpanBytesMax => 1 << 20;

    public override async IAsyncEnumerable<SpanPart> Request(
        RangeKey range, ulong first, int count, int bytesMax, ReadReservation reservation,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (_connected is not { } connection || connection.Member.ChainId != range.ChainId)
        {
            yield return SpanPart.EndAll(FetchOutcome.NotAsked);
            yield break;
        }

        long started = Time.GetTimestamp();
        using ExecutionBlocks blocks = new(
            connection.Peer, new HeadersQuery(first, null, count), reservation, Options.ReadTimeout);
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

    public override async Task<PeerResponse> QueryAsync(
        ChainSpec chain, PeerRequest request, ReadReservation reservation, CancellationToken cancellationToken)
    {
        if (_connected is not { } connection || connection.Member.ChainId != chain.ChainId)
            return new PeerResponse(FetchOutcome.NotAsked);
        return request switch
        {
            GetHeadersRequest headers => await GetHeadersAsync(connection.Peer, headers, cancellationToken).ConfigureAwait(false),
            GetBlockRequest block => await GetBlocksAsync(
                connection.Peer, new HeadersQuery(block.Number, block.Hash, 1), chain, reservation, cancellationToken)
                .ConfigureAwait(false),
            GetAncestorsRequest ancestors => await GetBlocksAsync(
                connection.Peer, new HeadersQuery(0, ancestors.Hash, Math.Min(ancestors.Count, SpanMax), IsDownwards: true),
                chain, reservation,
                cancellationToken).ConfigureAwait(false),
            GetReceiptsRequest receipts =>
                await GetReceiptsAsync(connection.Peer, receipts, reservation, cancellationToken).ConfigureAwait(false),
            GetHighestBlockRequest or GetSignedBlockRequest or GetStateItemsRequest or GetProofRequest
                or GetTransactionBlockRequest => new PeerResponse(FetchOutcome.Unsupported),
        };
    }

    protected override void OnStopped()
    {
        _connected?.Peer.Close(EndCause.Closed, DisconnectReason.Requested);
        network.RemoveLink(this);
    }

    private string? Site => Array.Find(_addresses, static a => IPAddress.TryParse(a.Host, out _)) is { } url
        ? AddressScope.Subnet(IPAddress.Parse(url.Host)).ToString() : null;

    private static string Truncate(string text) => text.Length > AgentLengthMax ? text[..AgentLengthMax] : text;

    private async Task<PeerResponse> GetHeadersAsync(EthPeer peer, GetHeadersRequest request, CancellationToken cancellationToken)
    {
        HeadersQuery query = new(request.Number, null, request.Count, IsDownwards: true);
        using EthReply reply = await peer.GetHeadersAsync(query, request.TimeLimit, cancellationToken).ConfigureAwait(false);
        if (reply is not { Outcome: EthOutcome.Ok, Items: { } items }) return new PeerResponse(FetchOutcomes.From(reply.Outcome));
        if (!query.TryMatch(items, out HeaderInfo[]? headers)) return new PeerResponse(FetchOutcome.Malformed);

        // A block from another branch is not misbehavior.
        if (headers.Length == 0 || (request.Hash is { } hash && headers[0].Hash != hash))
            return new PeerResponse(FetchOutcome.NotFound);
        return new PeerResponse(
            FetchOutcome.Good, new HeadersResponse(
                [.. headers.Select(static h => h.Hash)], headers[^1].ParentHash, HasMore: headers.Length < request.Count));
    }

    private static async Task<PeerResponse> GetReceiptsAsync(
        EthPeer peer, GetReceiptsRequest request, ReadReservation reservation, CancellationToken cancellationToken)
    {
        ulong head = peer.Range.Latest;
        Hash32[] hashes = [.. request.Blocks.Select(static b => b.Block.Hash)];
        using EthReply reply = await peer.GetReceiptsAsync(hashes, request.TimeLimit, cancellationToken).ConfigureAwait(false);
        if (reply is not { Outcome: EthOutcome.Ok, Items: { } items }) return new PeerResponse(FetchOutcomes.From(reply.Outcome));

        // The response does not show which blocks were left out. Request as many as the peer returned, until all are returned.
        if (items.Count > 0 && items.Count < hashes.Length && request.HasSharedRoots())
        {
            GetReceiptsRequest fewer = request with { Blocks = request.Blocks[..items.Count] };
            return await GetReceiptsAsync(peer, fewer, reservation, cancellationToken).ConfigureAwait(false);
        }

        ReadOnlyMemory<byte>[] lists = [.. Enumerable.Range(0, items.Count).Select(i => items[i])];
        await reservation.ExtendAsync(lists.Sum(static l => l.Length), cancellationToken).ConfigureAwait(false);
        return request.WithDenial(FetchOutcomes.From(request.Check(lists)), head);
    }

    private async Task<PeerResponse> GetBlocksAsync(
        EthPeer peer, HeadersQuery query, ChainSpec chain, ReadReservation reservation, CancellationToken cancellationToken)
    {
        using ExecutionBlocks blocks = new(peer, query, reservation, Options.ReadTimeout);
        FetchOutcome outcome = await blocks.BeginAsync(cancellationToken).ConfigureAwait(false);
        List<CheckedBlock> found = [];
        while (outcome == FetchOutcome.Good && found.Count < blocks.Count)
        {
            (outcome, PlainBlock? block) = await blocks.TakeAsync(found.Count, cancellationToken).ConfigureAwait(false);
            if (block is not { } plain) break;
            byte[] wire = PayloadResponse.Pack(plain.Bytes);
            plain.Buffer.Dispose();
            PeerResponse one = FetchOutcomes.From(
                new GetBlockRequest(blocks.NumberOf(found.Count)).Check(wire, chain), isOwnForm: false);
            outcome = one.Outcome;
            if (one.Value is CheckedBlock[] and [var good]) found.Add(good);
        }

        return found.Count > 0 ? new PeerResponse(FetchOutcome.Good, found.ToArray()) : new PeerResponse(outcome);
    }

    protected override async Task<TimeSpan?> ReachAsync()
    {
        if (_connected?.Peer.End is { } end) _problem = Describe(end);
        _connected = Find() ?? await DialAsync().ConfigureAwait(false);
        return _connected is null ? _redialDelay : null;
    }

    /// <summary>Returns an existing connection, inbound or outbound.</summary>
    private Connected? Find()
    {
        foreach (ExecutionNetwork.Member member in network.Members)
        {
            if (member.Node.Peers.FirstOrDefault(p => p.End is null && ExecutionKey.Of(p.Key.Id) == Key) is { } peer)
                return new Connected(member, peer);
        }

        return null;
    }

    /// <summary>Resolves the URLs. A DNS lookup that hangs does not prevent dialing the addresses that did resolve.</summary>
    private async Task<IPEndPoint[]> ResolveAsync(EnodeUrl[] urls)
    {
        Task<IPEndPoint[]>[] lookups = [.. urls.Select(u => network.ResolveAsync(u, Stopped))];
        Task all = Task.WhenAll(lookups);
        await all.WaitAsync(TimeSpan.FromSeconds(2), Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        IPEndPoint[] found = await JoinAsync(lookups.Where(static l => l.IsCompletedSuccessfully)).ConfigureAwait(false);
        return found is [] ? await JoinAsync(lookups).ConfigureAwait(false) : found;

        static async Task<IPEndPoint[]> JoinAsync(IEnumerable<Task<IPEndPoint[]>> some) =>
            [.. (await Task.WhenAll(some).ConfigureAwait(false)).SelectMany(static a => a)];
    }

    /// <summary>Dials every address of every host name, because the client may listen on only one address family.</summary>
    private async Task<Connected?> DialAsync()
    {
        _redialDelay = TimeSpan.Zero;
        EnodeUrl[] urls = network.Members.Count > 0 ? _addresses : [];
        IPEndPoint[] addresses = await ResolveAsync(urls).ConfigureAwait(false);
        if (addresses is [])
        {
            if (urls is [.., var last]) _problem = $"{last.Host} does not resolve to an address";
            return null;
        }

        ExecutionNetwork.Member member = network.Members[_chainGuess % network.Members.Count];
        ConnectResult? result = await network.DialAsync(member, urls[0].PublicKey, addresses, Stopped).ConfigureAwait(false);
        _redialDelay = addresses.Max(network.CooldownOf);
        if (result is null) return null;
        if (result.Peer is not null && Find() is { } connected) return connected;

        // A client that requests unstored blocks can be disconnected before the dial returns.
        if ((result.End ?? result.Peer?.End) is not { } end) return null;
        _problem = Describe(end);
        Log.DialFailed(Logger, Key.Value, _problem);
        if (end.Cause == EndCause.OtherChain) _chainGuess++;
        return null;
    }

    /// <summary>The reason may be one that OpSync sent, so only the cause shows which side ended the connection.</summary>
    internal static string Describe(ConnectionEnd end) => end switch
    {
        { Cause: EndCause.Disconnected, Reason: DisconnectReason.TooManyPeers } => "has too many peers; OpSync will retry later",
        { Cause: EndCause.Disconnected, Reason: { } reason } => $"hung up: {reason}",
        { Cause: EndCause.Disconnected or EndCause.HungUp } => "hung up",
        { Cause: EndCause.AskedTooFarBack } => PeerAvailabilityUpdate.UnstoredBlocks,
        { Cause: EndCause.NoPlace } => "was disconnected by OpSync, which has no free slot",
        { Cause: EndCause.Unreachable } => "is unreachable",
        { Cause: EndCause.TooSlow } => "timed out",
        { Cause: EndCause.BadHandshake } => "failed the devp2p handshake: check the enode URL's key and port",
        { Cause: EndCause.NoCommonProtocol } => "does not support eth/69",
        { Cause: EndCause.OtherChain } => "serves a different chain",
        { Cause: EndCause.OtherForks } => "has a different hardfork schedule: either this client or OpSync needs an upgrade",
        _ => $"was disconnected by OpSync: {end.Cause}",
    };
}
