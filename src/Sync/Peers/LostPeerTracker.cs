namespace OpSync.Sync.Peers;

/// <summary>Decides when to forget the remembered peers of a chain that are disconnected. Not thread-safe.</summary>
public sealed class LostPeerTracker
{
    /// <summary>Time for a peer to restart.</summary>
    private static readonly TimeSpan ForgetAfter = TimeSpan.FromMinutes(10);

    private Dictionary<string, TimeSpan> _lostSince = [];

    /// <summary>Returns the peers to forget. None is returned the first time that it is reported as disconnected.</summary>
    /// <param name="isAnyConnected">
    /// False if no remembered peer is connected. The local network may then be down, so only the number of peers is limited.
    /// </param>
    public string[] Review(IEnumerable<string> disconnected, bool isAnyConnected, TimeSpan now)
    {
        _lostSince = disconnected.ToDictionary(static id => id, id => _lostSince.GetValueOrDefault(id, now));
        return
        [
            .. _lostSince.Where(lost => lost.Value < now)
                .OrderByDescending(static lost => lost.Value)
                .Where((lost, rank) => rank >= PeerSelector.SlotsMax || (isAnyConnected && now - lost.Value >= ForgetAfter))
                .Select(static lost => lost.Key),
        ];
    }
}
