namespace OpSync.Devp2p.Eth;

/// <summary>Decides when a peer is told anew what we hold. Pure; the caller brings the time.</summary>
/// <remarks>geth tells every 32 blocks, and at once after it went back. reth waits for minutes, and devp2p advises two.</remarks>
/// <param name="lastSent">What the peer was told last.</param>
/// <param name="sentAt">When, as a timestamp of the clock.</param>
internal sealed class RangeUpdateSchedule(EthRange lastSent, long sentAt)
{
    private const ulong BlocksMin = 32;

    /// <summary>Keeps a store that is being filled from telling thousands of times.</summary>
    private static readonly TimeSpan s_intervalMin = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan s_intervalMax = TimeSpan.FromMinutes(2);

    public long SentAt { get; private set; } = sentAt;

    public bool ShouldSend(EthRange served, TimeSpan sinceSent)
    {
        if (served == lastSent) return false;
        if (served.Latest < lastSent.Latest || (served.Latest == lastSent.Latest && served.LatestHash != lastSent.LatestHash)) return true;
        ulong blocks = Math.Max(served.Latest - lastSent.Latest, served.Earliest - Math.Min(served.Earliest, lastSent.Earliest));
        return sinceSent >= s_intervalMax || (blocks >= BlocksMin && sinceSent >= s_intervalMin);
    }

    public void MarkSent(EthRange served, long at) => (lastSent, SentAt) = (served, at);
}
