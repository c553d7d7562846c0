using System.Buffers;
using System.Threading.Channels;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Ranges;
using OpSync.Grains;
using OpSync.Libp2p.Protocols.RequestResponse;
using OpSync.Silo.Chains;
using OpSync.Sync.Storing;

namespace OpSync.Silo.Fetching;

/// <summary>Decodes and verifies each fetched response once, outside any grain, with one worker per core.</summary>
/// <remarks>
/// <code>
/// response ──┬─► no valid block ──────────────────► outcome reported to the range and the peer
///            ├─► a block with the expected hash ──► store writer
///            └─► any other valid block ───────────► quarantine, until its range links or rejects it
/// </code>
/// </remarks>
internal sealed class Verifier(
    ChainRegistry chains, IGrainFactory grains, IStoreQueue writer, FetchReporter reports,
    VerifierStats stats, SignerDirectory signers, ILogger<Verifier> log) : BackgroundService
{
    /// <summary>
    /// Maximum number of responses waiting for a worker. A full queue applies backpressure to the peer links, whose responses
    /// stay counted in the memory budget.
    /// </summary>
    private const int QueueMax = 256;

    private readonly Channel<FetchedResponse> _queue = Channel.CreateBounded<FetchedResponse>(
        new BoundedChannelOptions(QueueMax) { FullMode = BoundedChannelFullMode.Wait });

    private readonly PendingWorkCounter _pending = new();

    /// <summary>Queues a response. The verifier takes ownership of it.</summary>
    public async ValueTask SubmitAsync(FetchedResponse fetched, CancellationToken cancellationToken)
    {
        _pending.Begin();
        try
        {
            await _queue.Writer.WriteAsync(fetched, cancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            _pending.End();
            throw;
        }
    }

    /// <summary>
    /// Waits until every submitted response has been passed to the store writer, quarantined or rejected, and its outcome is
    /// queued for the grains.
    /// </summary>
    public Task DrainAsync() => _pending.CloseAsync();

    /// <summary>Ends with the first worker that fails.</summary>
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        Task[] workers = new Task[Environment.ProcessorCount];
        for (int i = 0; i < workers.Length; i++) workers[i] = Task.Run(() => WorkAsync(stoppingToken), CancellationToken.None);
        await foreach (Task worker in Task.WhenEach(workers).ConfigureAwait(false)) await worker.ConfigureAwait(false);
    }

    private async Task WorkAsync(CancellationToken stoppingToken)
    {
        PayloadResponseReader? reader = null;
        try
        {
            while (await _queue.Reader.WaitToReadAsync(stoppingToken).ConfigureAwait(false))
            {
                while (_queue.Reader.TryRead(out FetchedResponse fetched))
                {
                    try
                    {
                        ChainSpec spec = chains.Get(fetched.Range.ChainId).Spec;
                        reader ??= new PayloadResponseReader(spec);
                        reader.Chain = spec;
                        Check(reader, fetched);
                    }
                    catch (Exception e)
                    {
                        // An internal error on one block must not stop the worker.
                        SharedLog.BlockHandlingFailed(log, e);
                        End(fetched, FetchOutcome.OurFault, 0);
                    }
                }
            }
        }
        catch (OperationCanceledException) when (stoppingToken.IsCancellationRequested)
        {
            // Shutting down. Unverified blocks are fetched again after the restart.
        }
    }

    /// <summary>Verifies a response and passes its block on, together with its budget lease.</summary>
    private void Check(PayloadResponseReader reader, in FetchedResponse fetched)
    {
        PooledResponse response = fetched.Response;
        bool isPlain = fetched.PlainSize > 0;
        ReadOnlySpan<byte> bytes = response.Memory.Span;
        if (isPlain) bytes = bytes[..fetched.PlainSize];
        PayloadFault fault = reader.Read(bytes, fetched.Item.Number, out BlockInfo facts, isPlain);
        if (fault != PayloadFault.None)
        {
            Reject(fetched, reader, bytes, fault);
            return;
        }

        byte[]? own = isPlain || reader.CanStoreAsIs ? null : reader.ToWire(bytes);
        ReadOnlyMemory<byte> wire = own ?? response.Memory;
        if (isPlain) wire = wire[..reader.WriteWire(((IMemoryOwner<byte>)response).Memory.Span)];
        if (!fetched.Lease.TrySet(own?.Length ?? response.Memory.Length))
        {
            End(fetched, FetchOutcome.OurFault, wire.Length);
            return;
        }

        byte[]? signature = signers.Check(fetched.Range.ChainId, reader.Ssz, fetched.Signature);
        StoredBlock block = new(
            facts.Number, facts.Hash, facts.ParentHash, facts.Timestamp, wire, signature, reader.Header.ToArray());
        if (own is not null) response.Dispose();

        // If the writer's queue is full, the block waits in quarantine, and its range repeats the promotion until the writer
        // takes it.
        if (block.Hash == fetched.Item.Trusted && writer.TryEnqueue(new StoreJob(
            fetched.Range.ChainId, new AppendItem(block, fetched.Item.Rank), fetched.Range, fetched.Lease)))
        {
            stats.CountDecided();
            reports.ReportSuccess(fetched, facts, wire.Length, isQueued: true);
            _pending.End();
            return;
        }

        stats.CountQuarantined();
        block = block with { Wire = own ?? (isPlain ? null : response.Exact) ?? wire.ToArray() };
        response.Dispose();
        _ = HoldAsync(fetched, facts, block);
    }

    private void Reject(in FetchedResponse fetched, PayloadResponseReader reader, ReadOnlySpan<byte> bytes, PayloadFault fault)
    {
        FetchOutcome verdict = FetchOutcomes.From(fault);
        ChainRulesMismatch? gap = null;
        if (verdict == FetchOutcome.Malformed)
        {
            // FindRulesMismatch would decompress the response again, which has already failed.
            gap = fault is PayloadFault.BadSnappy or PayloadFault.TooLarge
                ? null : reader.FindRulesMismatch(bytes, fetched.Item.Number, isPlain: fetched.PlainSize > 0);
            Log.Malformed(log, fetched.Peer.Value, fetched.Item.Number, gap?.Kind.ToString() ?? fault.ToString());
        }

        End(fetched, verdict, bytes.Length, gap);
    }

    /// <summary>Quarantines a block before notifying its range, so that a promotion always finds the payload.</summary>
    private async Task HoldAsync(FetchedResponse fetched, BlockInfo facts, StoredBlock block)
    {
        byte[] wire = block.WireArray;
        HoldVerdict verdict = HoldVerdict.Refused;
        try
        {
            verdict = await grains.GetBlock(fetched.Range.ChainId, facts.Number).Hold(
                new HeldPayload(facts.Hash, facts.ParentHash, facts.Timestamp, wire, block.Signature, block.Header)
                {
                    Lease = fetched.Lease,
                }).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            SharedLog.BlockHandlingFailed(log, e);
        }

        // Ownership of the lease shows whether the grain accepted the block. The reply does not, because it may be lost after a
        // successful call.
        bool isOurs = fetched.Lease.TryReturn();
        if (isOurs && verdict == HoldVerdict.Refused) reports.ReportFailure(fetched, FetchOutcome.OurFault, wire.Length);
        else reports.ReportSuccess(fetched, facts, wire.Length, isQueued: false);
        _pending.End();
    }

    private void End(in FetchedResponse fetched, FetchOutcome verdict, int bytes, ChainRulesMismatch? gap = null)
    {
        fetched.Lease.Dispose();
        reports.ReportFailure(fetched, verdict, bytes, gap);
        _pending.End();
    }
}
