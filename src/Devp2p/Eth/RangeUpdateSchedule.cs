namespace OpSync.Devp2p.Eth;

/// <summary>Decides when to send a BlockRangeUpdate to a peer. The caller supplies the time.</summary>
/// <remarks>
/// geth sends one every 32 blocks, and immediately after a rewind. reth waits several minutes, and devp2p recommends 2.
/// </remarks>
/// <param name="lastSent">The range last sent to the peer.</param>
/// <param name="sentAt">Monotonic timestamp of that update.</param>
internal sealed class RangeUpdateSchedule(EthRange lastSent, long sentAt)
{
    private const ulong BlocksMin = 32;

    /// <summary>Prevents thousands of updates during a backfill.</summary>
    private static readonly TimeSpan IntervalMin = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan IntervalMax = TimeSpan.FromMinutes(2);

    public long SentAt { get; private set; } = sentAt;

    public bool ShouldSend(EthRange served, TimeSpan sinceSent)
    {
        if (served == lastSent) return false;
        if (served.Latest < lastSent.Latest || (served.Latest == lastSent.Latest && served.LatestHash != lastSent.LatestHash))
            return true;
        ulong blocks = Math.Max(served.Latest - lastSent.Latest, served.Earliest - Math.Min(served.Earliest, lastSent.Earliest));
        return sinceSent >= IntervalMax || (blocks >= BlocksMin && sinceSent >= IntervalMin);
    }

    public void MarkSent(EthRange served, long at)
    {
        lastSent = served;
        SentAt = at;
    }
}
