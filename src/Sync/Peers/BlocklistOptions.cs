namespace OpSync.Sync.Peers;

/// <summary>Limits for the cluster-wide blocklist.</summary>
public sealed record BlocklistOptions
{
    /// <summary>Maximum number of networks that operators can block at runtime. Further ones are rejected.</summary>
    public int BlockedNetworksMax { get; init; } = 4_096;

    /// <summary>
    /// Maximum number of banned and blocked peers in the list. Beyond it, the peer whose ban ends first is blocked only on the
    /// silo that hosts its grain.
    /// </summary>
    public int BannedPeersMax { get; init; } = 1_024;

    /// <summary>
    /// Minimum interval at which bans and their removals are persisted and published to the silos. Operator decisions are not
    /// delayed.
    /// </summary>
    public static readonly TimeSpan BanWritePeriod = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Interval at which each silo polls for changes. A persisted change takes effect everywhere within this time plus one call.
    /// </summary>
    public static readonly TimeSpan AccessReadPeriod = TimeSpan.FromSeconds(1);

    /// <summary>Timeout for that poll. On a timeout, the silo keeps its current list and polls again.</summary>
    public static readonly TimeSpan AccessReadTimeout = TimeSpan.FromSeconds(5);

    /// <summary>A silo that has not polled for this long is omitted from <c>opp2p_self</c>.</summary>
    public static readonly TimeSpan SiloSilenceMax = TimeSpan.FromSeconds(10);
}
