using OpSync.Devp2p.Rlpx;

namespace OpSync.Devp2p.Eth;

/// <summary>The eth Status handshake.</summary>
internal static class StatusExchange
{
    /// <summary>
    /// Exchanges Status messages and validates the peer's. If the peer's arrives first and is incompatible, ours is not sent,
    /// because reth bans our address for 12 hours for an incompatible Status.
    /// </summary>
    /// <param name="gracePeriod">How long to wait for the peer to send first.</param>
    /// <param name="choose">Selects the chain to respond as, given the peer's message if it has arrived.</param>
    /// <returns>The peer's status, or null if it is incompatible or missing, in which case the connection has ended.</returns>
    public static async ValueTask<EthStatus?> RunAsync(
        RlpxConnection connection, int firstId, TimeSpan gracePeriod,
        Func<EthStatus?, Task<(EthChain Chain, ServedBlockRange Held)>> choose,
        TimeProvider time, CancellationToken cancellationToken)
    {
        Task<RlpxMessage> reading = connection.ReadAsync(cancellationToken).AsTask();
        await ((Task)reading).WaitAsync(gracePeriod, time, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        bool hasReceived = reading.IsCompletedSuccessfully;
        EthStatus? theirs = hasReceived ? Read(await reading, firstId) : null;
        (EthChain chain, ServedBlockRange served) = await choose(theirs);
        if (!hasReceived || Validate() is null)
        {
            byte[] ours = chain.StatusOf(served).ToRlp();
            await connection.SendAsync(firstId + (int)EthMessageId.Status, ours, CancellationToken.None);
        }

        using RlpxMessage message = await reading;
        if (message.IsNone) return null;
        theirs = Read(message, firstId);
        if (Validate() is not { } fault) return theirs;
        connection.Close(fault, DisconnectReason.SubprotocolError);
        return null;

        EndCause? Validate() => theirs is { } status ? chain.Validate(status, served) : EndCause.BadMessage;
    }

    private static EthStatus? Read(RlpxMessage message, int firstId) =>
        !message.IsNone && message.Id == firstId + (int)EthMessageId.Status
            && EthStatus.TryRead(message.Payload.Span, out EthStatus status) ? status : null;
}
