using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Libp2p.Streams;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Chains;
using OpSync.Sync.Fetching;
using OpSync.Sync.Storing;

namespace OpSync.Silo.Serving;

/// <summary>Serves payload_by_number from the store, which holds each block in its wire format.</summary>
/// <remarks>
/// The cheapest checks come first: rate limit, request, bounds, index, memory. Result codes and deadlines match op-node
/// (p2p/sync.go, <c>handleSyncRequest</c>).
/// </remarks>
internal sealed class ServeProtocol(
    ChainRegistry chains, ReloadableOptions<ServeOptions> options, TimeProvider time, ServeLeases? leases = null,
    OnDemandBlockFetcher? missing = null) : IDisposable
{
    private readonly ServeGate _gate = new(new ServeThrottle(options, time), leases, time);
    private readonly FairShareQuota _responseBudget = new(options.CurrentValue.AnswerBytesMax);
    private readonly CancellationTokenSource _stopping = new();
    private ServeMetrics? _metrics;
    private long _served;
    private long _refused;

    /// <summary>Blocks sent so far.</summary>
    public long Served => Interlocked.Read(ref _served);

    /// <summary>Requests answered with an error code so far.</summary>
    public long Refused => Interlocked.Read(ref _refused);

    /// <summary>Registers payload_by_number for every chain, in both spellings, and the protocols for OpSync peers.</summary>
    public void Register(Swarm swarm, bool inBulk = true)
    {
        _metrics ??= new ServeMetrics(Measure);
        foreach ((string protocol, ProtocolHandler handler) in Handlers(inBulk)) swarm.Handle(protocol, handler);
    }

    /// <summary>Returns all protocols of every chain and their handlers.</summary>
    internal IEnumerable<(string Protocol, ProtocolHandler Handler)> Handlers(bool inBulk = true)
    {
        foreach (ServedChain chain in chains.Chains)
        {
            foreach (string protocol in chain.Protocols) yield return (protocol, (stream, ct) => HandleAsync(chain, stream, ct));
        }

        if (!inBulk) yield break;
        BulkServer bulk = new(
            chains, options, _gate, _responseBudget, blocks => Interlocked.Add(ref _served, blocks),
            limit => _metrics?.Refused(limit), time, _stopping.Token);
        foreach ((string, ProtocolHandler) handler in bulk.Handlers()) yield return handler;
    }

    /// <summary>Bytes of in-flight responses.</summary>
    internal long ResponseBytes => _responseBudget.Used;

    /// <summary>Cancels background work and disposes the metrics.</summary>
    public void Dispose()
    {
        _stopping.Cancel();
        _stopping.Dispose();
        _metrics?.Dispose();
    }

    private async ValueTask HandleAsync(ServedChain chain, InboundStream inbound, CancellationToken cancellationToken)
    {
        if (!_gate.Throttle.TryEnter(inbound.Peer))
        {
            _metrics?.Refused(nameof(ServeOptions.PeerOpenMax));
            await RespondAsync(inbound.Stream, ResultCode.Unknown, default, cancellationToken).ConfigureAwait(false);
            return;
        }

        using ResponseBufferLease lease = new(_responseBudget, inbound.RemoteIp);
        try
        {
            ResultCode code = ResultCode.Unknown;
            ReadOnlyMemory<byte> wire = default;
            if (await _gate.WaitForTokenAsync(inbound.Peer, inbound.RemoteIp, cancellationToken)
                .ConfigureAwait(false) is { } limit)
            {
                _metrics?.Refused(limit);
            }
            else
            {
                ulong number = await ReadNumberAsync(inbound.Stream, cancellationToken).ConfigureAwait(false);
                (code, wire) = await LookUpAsync(chain, number, lease.Buffers, cancellationToken).ConfigureAwait(false);
                if (code == ResultCode.NotFound && missing is not null
                    && await missing.FindAsync(chain, number, inbound.Peer, cancellationToken).ConfigureAwait(false) is { } found)
                {
                    code = ResultCode.Success;
                    wire = found;
                }
            }

            // A slow reader holds its response in memory, so all in-flight responses share one budget.
            if (!lease.TryReserve(wire.Length))
            {
                code = ResultCode.Unknown;
                wire = default;
                _metrics?.Refused(nameof(ServeOptions.AnswerBytesMax));
            }

            await RespondAsync(inbound.Stream, code, wire, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            _gate.Throttle.Leave(inbound.Peer);
        }
    }

    /// <summary>
    /// Reads the requested height. The token is already spent, so an incomplete request costs as much as a valid one. Like
    /// op-node, this ignores bytes after the first 8; the swarm limits and discards them.
    /// </summary>
    private async ValueTask<ulong> ReadNumberAsync(Libp2pStream stream, CancellationToken cancellationToken)
    {
        using Deadline deadline = new(options.CurrentValue.ReadTimeout, time, cancellationToken);
        byte[] request = new byte[PayloadByNumber.RequestSize];
        try
        {
            await stream.ReadExactlyAsync(request, deadline.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            _metrics?.Refused(nameof(ServeOptions.ReadTimeout));
            throw;
        }

        PayloadByNumber.TryReadRequest(request, out ulong number);
        return number;
    }

    private async ValueTask RespondAsync(
        Libp2pStream stream, ResultCode code, ReadOnlyMemory<byte> wire, CancellationToken cancellationToken)
    {
        using Deadline deadline = new(options.CurrentValue.WriteTimeout, time, cancellationToken);
        try
        {
            await stream.WriteAsync(wire.IsEmpty ? new[] { (byte)code } : wire, deadline.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            _metrics?.Refused(nameof(ServeOptions.WriteTimeout));
            throw;
        }

        _metrics?.Responded(code);
        Interlocked.Increment(ref wire.IsEmpty ? ref _refused : ref _served);
        await stream.CloseWriteAsync(deadline.Token).ConfigureAwait(false);
    }

    /// <summary>
    /// Applies op-node's bounds checks, then reads the canonical block. Blocks with only caller trust rank are not served.
    /// </summary>
    private async ValueTask<(ResultCode Code, ReadOnlyMemory<byte> Wire)> LookUpAsync(
        ServedChain chain, ulong number, BlockBufferScope buffer, CancellationToken cancellationToken)
    {
        DateTimeOffset now = time.GetUtcNow() + options.CurrentValue.FutureMax;
        long unixSeconds = now.ToUnixTimeSeconds();
        if (number < chain.Spec.Genesis.Number || unixSeconds < 0
            || chain.Spec.ExpectedNumberAt((ulong)unixSeconds) is not { } latest || number > latest)
        {
            return (ResultCode.InvalidRequest, default);
        }

        try
        {
            StoredBlock? block = await chain.Store.GetAsync(
                number, TrustRank.Signed, buffer, cancellationToken).ConfigureAwait(false);
            return block is null ? (ResultCode.NotFound, default) : (ResultCode.Success, block.Wire);
        }
        catch (MemoryBudgetExceededException)
        {
            _metrics?.Refused(nameof(ServeOptions.AnswerBytesMax));
            return (ResultCode.Unknown, default);
        }
        catch (IOException)
        {
            return (ResultCode.Unknown, default);
        }
    }

    private IEnumerable<(string Limit, long Used, long Max)> Measure() =>
    [
        (nameof(ServeOptions.WaitingMax), _gate.Throttle.Waiting, options.CurrentValue.WaitingMax),
        (nameof(ServeOptions.PeersMax), _gate.Throttle.Peers, options.CurrentValue.PeersMax),
        (nameof(ServeOptions.AnswerBytesMax), _responseBudget.Used, _responseBudget.Capacity),
    ];
}
