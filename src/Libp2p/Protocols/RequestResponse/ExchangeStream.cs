using OpSync.Codec.Primitives;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multistream;
using OpSync.Libp2p.Streams;
using OpSync.Libp2p.Swarms;

namespace OpSync.Libp2p.Protocols.RequestResponse;

/// <summary>One request on a dedicated stream, whose response is read in parts as it arrives.</summary>
/// <remarks>
/// The read timeout runs only while waiting for the peer, not while the caller processes a part or waits for the memory budget.
/// Peer failures, network failures and cancellation are returned as outcomes, not thrown. Not thread-safe.
/// </remarks>
/// <param name="protocol">A protocol that the peer is expected to support; marked unsupported if the peer rejects it.</param>
/// <param name="limits">Timeouts and budget. The caller enforces sizes.</param>
/// <param name="cancellationToken">Cancels the request.</param>
public sealed class ExchangeStream(
    Swarm swarm, PeerId peer, string protocol, ExchangeLimits limits, CancellationToken cancellationToken)
    : IAsyncDisposable
{
    private readonly Deadline _deadline = new(limits.OpenTimeout, swarm.Time, cancellationToken);
    private readonly ResponseReader _reader = new(limits, swarm.Time);
    private Libp2pStream? _stream;
    private TimeSpan _opening;
    private TimeSpan _reading;

    /// <summary>Time attributable to the peer and the network since the request started.</summary>
    public TimeSpan Spent => _opening + _reading;

    /// <summary>Opens the stream, writes the request and half-closes. Called once, before anything else.</summary>
    public async ValueTask<ExchangeOutcome> RequestAsync(ReadOnlyMemory<byte> request)
    {
        long started = swarm.Time.GetTimestamp();
        try
        {
            OpenResult open = await swarm.OpenStreamAsync(peer, [protocol], optimistic: true, _deadline.Token);
            if (!open.IsOpened)
                return Exchange.OutcomeOf(open.Outcome);
            _stream = open.Stream;
            _deadline.Restart(limits.WriteTimeout);
            await _stream.WriteAsync(request, _deadline.Token);
            await _stream.CloseWriteAsync(_deadline.Token);
            _deadline.Restart(Timeout.InfiniteTimeSpan);
            return ExchangeOutcome.Ok;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            return OutcomeOf(e);
        }
        finally
        {
            _opening = swarm.Time.GetElapsedTime(started);
        }
    }

    /// <summary>Fills a small buffer. A response that ends early is reported as a reset.</summary>
    public async ValueTask<ExchangeOutcome> ReadAsync(Memory<byte> target)
    {
        long started = Begin();
        try
        {
            await _stream!.ReadExactlyAsync(target, _deadline.Token);
            return ExchangeOutcome.Ok;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            return OutcomeOf(e);
        }
        finally
        {
            End(started, TimeSpan.Zero);
        }
    }

    /// <summary>Reads a part of known length, reserving any bytes beyond those already reserved.</summary>
    /// <param name="length">Bytes, at least 1.</param>
    /// <param name="accounted">Bytes already reserved from the budget, 0 or more.</param>
    /// <returns>The part, for <see cref="ExchangeOutcome.Ok"/>; the receiver disposes it.</returns>
    public async ValueTask<(ExchangeOutcome Outcome, PooledResponse? Part)> ReadPartAsync(int length, int accounted)
    {
        TimeSpan waitedBefore = _reader.BudgetWait;
        TimeSpan limit = limits.ReadTimeout - _reading;
        long started = Begin();
        try
        {
            return (ExchangeOutcome.Ok, await _reader.ReadPartAsync(_stream!, length, accounted, limit, _deadline));
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            return (OutcomeOf(e), null);
        }
        finally
        {
            End(started, _reader.BudgetWait - waitedBefore);
        }
    }

    /// <summary>Drains the few remaining bytes, so that the peer sees a clean close instead of a reset.</summary>
    public async ValueTask FinishAsync()
    {
        Begin();
        byte[] rest = new byte[64];
        try
        {
            await _stream!.ReadAtLeastAsync(rest, rest.Length, throwOnEndOfStream: false, _deadline.Token);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // All that was asked for is here.
        }
    }

    /// <summary>Resets the stream unless it was read to its end.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_stream is not null)
            await _stream.DisposeAsync();
        _reader.Dispose();
        _deadline.Dispose();
    }

    private long Begin()
    {
        TimeSpan left = limits.ReadTimeout - _reading;
        _deadline.Restart(left > TimeSpan.Zero ? left : TimeSpan.Zero);
        return swarm.Time.GetTimestamp();
    }

    private void End(long started, TimeSpan waited)
    {
        _reading += swarm.Time.GetElapsedTime(started) - waited;
        _deadline.Restart(Timeout.InfiniteTimeSpan);
    }

    private ExchangeOutcome OutcomeOf(Exception e)
    {
        if (e is not ProtocolRefusedException { Verdict: MultistreamVerdict.Refused })
            return Exchange.OutcomeOf(e, cancellationToken);
        swarm.MarkUnsupported(peer, protocol);
        return ExchangeOutcome.Unsupported;
    }
}
