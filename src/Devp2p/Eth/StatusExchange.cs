using OpSync.Devp2p.Rlpx;

namespace OpSync.Devp2p.Eth;

/// <summary>Both sides say which chain they follow.</summary>
internal static class StatusExchange
{
    /// <summary>Runs the exchange and judges what the peer says. If that has come first and does not fit, the peer gets no
    /// message: for a wrong one, reth bans our address for 12 hours.</summary>
    /// <param name="gracePeriod">Time for the peer to speak first.</param>
    /// <param name="choose">Says as which node to answer, given the peer's message if it has come.</param>
    /// <returns>The peer's message; null if it does not fit or does not come, and then the connection has ended.</returns>
    public static async ValueTask<EthStatus?> RunAsync(
        RlpxConnection connection, int firstId, TimeSpan gracePeriod, Func<EthStatus?, (EthChain Chain, ServedBlockRange Held)> choose,
        TimeProvider time, CancellationToken cancellationToken)
    {
        Task<RlpxMessage> reading = connection.ReadAsync(cancellationToken).AsTask();
        await ((Task)reading).WaitAsync(gracePeriod, time, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        bool hasReceived = reading.IsCompletedSuccessfully;
        EthStatus? theirs = hasReceived ? Read(await reading, firstId) : null;
        (EthChain chain, ServedBlockRange served) = choose(theirs);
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
