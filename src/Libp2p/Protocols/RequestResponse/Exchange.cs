using OpSync.Codec.Primitives;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multistream;
using OpSync.Libp2p.Streams;
using OpSync.Libp2p.Swarms;

namespace OpSync.Libp2p.Protocols.RequestResponse;

/// <summary>One request and its response on a dedicated stream: write, half-close, read to the end.</summary>
public static class Exchange
{
    /// <summary>Sends a request to a connected peer and reads the whole response.</summary>
    /// <remarks>
    /// Takes one round trip once the peer is known to support the protocol. An exchange that ends early resets its stream. Peer
    /// failures, network failures and cancellation are returned as outcomes, not thrown.
    /// </remarks>
    /// <param name="protocols">In order of preference.</param>
    /// <param name="request">Must not be modified until the exchange completes.</param>
    /// <param name="cancellationToken">Cancels the request.</param>
    public static async ValueTask<ExchangeResult> RequestAsync(
        Swarm swarm, PeerId peer, IReadOnlyList<string> protocols, ReadOnlyMemory<byte> request, ExchangeLimits limits,
        CancellationToken cancellationToken)
    {
        TimeProvider time = swarm.Time;
        long started = time.GetTimestamp();
        using ResponseReader reader = new(limits, time);
        using Deadline deadline = new(limits.OpenTimeout, time, cancellationToken);
        ExchangeResult result;
        for (bool optimistic = true; ; optimistic = false)
        {
            try
            {
                result = await TryAsync(optimistic);
                break;
            }
            catch (ProtocolRefusedException e) when (optimistic && e.Verdict == MultistreamVerdict.Refused)
            {
                // The peer no longer supports the protocol and dropped the request. Retry with negotiation.
                deadline.Restart(limits.OpenTimeout);
            }
            catch (Exception e) when (e is IOException or OperationCanceledException)
            {
                result = new ExchangeResult(OutcomeOf(e, cancellationToken), null, null);
                break;
            }
        }
        return result with
        {
            Elapsed = time.GetElapsedTime(started),
            FirstByteAfter = reader.FirstByteAt == 0 ? default : time.GetElapsedTime(started, reader.FirstByteAt),
            BudgetWait = reader.BudgetWait,
        };

        async ValueTask<ExchangeResult> TryAsync(bool optimistic)
        {
            OpenResult open = await swarm.OpenStreamAsync(peer, protocols, optimistic, deadline.Token);
            if (!open.IsOpened)
                return new ExchangeResult(OutcomeOf(open.Outcome), null, null);
            await using Libp2pStream stream = open.Stream;
            try
            {
                deadline.Restart(limits.WriteTimeout);
                await stream.WriteAsync(request, deadline.Token);
                await stream.CloseWriteAsync(deadline.Token);
                deadline.Restart(limits.ReadTimeout);
                return await reader.ReadAsync(stream, deadline)
                    ? new ExchangeResult(ExchangeOutcome.Ok, reader.Take(), open.Protocol)
                    : new ExchangeResult(ExchangeOutcome.TooLarge, null, open.Protocol);
            }
            catch (ProtocolRefusedException e) when (e.Verdict == MultistreamVerdict.Refused)
            {
                swarm.MarkUnsupported(peer, open.Protocol);
                throw;
            }
        }
    }

    /// <summary>What an exception of a stream, or of the token, means for the exchange.</summary>
    internal static ExchangeOutcome OutcomeOf(Exception e, CancellationToken cancellationToken) => e switch
    {
        OperationCanceledException when cancellationToken.IsCancellationRequested => ExchangeOutcome.Cancelled,
        OperationCanceledException => ExchangeOutcome.Timeout,
        ProtocolRefusedException { Verdict: not MultistreamVerdict.Closed } => ExchangeOutcome.OpenFailed,
        _ => ExchangeOutcome.Reset,
    };

    internal static ExchangeOutcome OutcomeOf(OpenOutcome outcome) => outcome switch
    {
        OpenOutcome.NotConnected => ExchangeOutcome.NotConnected,
        OpenOutcome.Unsupported => ExchangeOutcome.Unsupported,
        OpenOutcome.Timeout => ExchangeOutcome.Timeout,
        _ => ExchangeOutcome.OpenFailed,
    };
}
