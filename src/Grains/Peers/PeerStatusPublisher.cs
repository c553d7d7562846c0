using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Sync.Peers;

namespace OpSync.Grains.Peers;

/// <summary>Sends a peer's availability to its chains, and its ban to the cluster.</summary>
/// <remarks>Updates are one-way and may be lost, so they are repeated.</remarks>
internal sealed class PeerStatusPublisher(IGrainFactory grains, TimeProvider time)
{
    /// <summary>Interval for resending an unchanged status.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    /// <summary>Number of "not banned" updates sent to the cluster after a ban ends and after activation.</summary>
    private const int UnbanUpdateCount = 3;

    /// <summary>
    /// Sequence number of the last update. Starts at the wall-clock time, above the numbers of previous activations, whose
    /// updates may still arrive.
    /// </summary>
    private long _sequence = time.GetUtcNow().ToUnixTimeMilliseconds();

    private long _sentAt = time.GetTimestamp();
    private int _unbanUpdatesLeft = UnbanUpdateCount;
    private ulong[]? _usableLastSent;
    private ulong[] _gossipOnlyLastSent = [];
    private bool _isLastResortLastSent;
    private (int InFlightMax, bool HasLimit) _limitsLastSent;

    /// <summary>True if the status should be resent even if it is unchanged.</summary>
    public bool IsDue => time.GetElapsedTime(_sentAt) >= Interval;

    /// <summary>Reports "not banned" again with the next updates, in case the cluster missed the earlier ones.</summary>
    public void RepeatUnban() => _unbanUpdatesLeft = UnbanUpdateCount;

    /// <param name="chains">The recipients.</param>
    /// <param name="force">True to send an unchanged status too.</param>
    public void Publish(PeerKey peer, PeerDocument document, PeerStatus status, ulong[] chains, int inFlightMax, bool force)
    {
        (LinkState link, PeerSnapshot snapshot, ulong[] gossipOnly) = status;
        bool isUsable = link.Connected && snapshot.BannedUntil is null && snapshot.CooldownUntil is null;
        ulong[] usableFor = isUsable ? [.. document.Chains.Where(chain => PeerStatus.Serves(link, chain))] : [];
        bool isSame = _usableLastSent?.SequenceEqual(usableFor) == true && gossipOnly.SequenceEqual(_gossipOnlyLastSent);
        bool isLastResort = link.Connected && snapshot is { BannedUntil: null, Offense.Length: > 0 };
        (int, bool) limits = (inFlightMax, snapshot.Limit is not null);
        if (isSame && isLastResort == _isLastResortLastSent && limits == _limitsLastSent && !force) return;
        _limitsLastSent = limits;
        _isLastResortLastSent = isLastResort;
        _gossipOnlyLastSent = gossipOnly;
        _usableLastSent = usableFor;
        _sentAt = time.GetTimestamp();
        _sequence++;
        PublishBan(peer, document, snapshot);
        foreach (ulong chain in chains)
        {
            _ = grains.GetChain(chain).PeerChanged(
                new PeerAvailabilityUpdate(
                    PeerId: peer.Value,
                    Usable: usableFor.Contains(chain),
                    InFlightMax: inFlightMax,
                    BannedUntil: snapshot.BannedUntil,
                    Headers: link.HeaderChains?.Contains(chain) == true,
                    Problem: status.DescribeProblem(chain),
                    Sequence: _sequence,
                    Site: link.Site,
                    IsOperators: document.Configured || snapshot.Protected,
                    Pardons: snapshot.Pardons,
                    Order: link.Order)
                {
                    Failure = status.FindFailure(chain),
                    IsGossipOnly = gossipOnly.Contains(chain),
                    IsLastResort = isLastResort && PeerStatus.Serves(link, chain),
                    ServesRuns = link.ServesRuns,
                });
        }
    }

    /// <summary>Accompanies each update to the chains while the peer is banned, and a few afterward.</summary>
    private void PublishBan(PeerKey peer, PeerDocument document, PeerSnapshot snapshot)
    {
        bool isBanned = snapshot.BannedUntil is not null;
        if (isBanned) _unbanUpdatesLeft = UnbanUpdateCount;
        else if (_unbanUpdatesLeft == 0) return;
        else _unbanUpdatesLeft--;
        DateTimeOffset? until = snapshot.BannedUntil == DateTimeOffset.MaxValue ? null : snapshot.BannedUntil;
        _ = grains.GetCluster().ReportPeerBan(
            new PeerBanUpdate(peer.Value, isBanned, until, [.. document.BlockedAddresses], snapshot.Blocked, _sequence));
    }
}
