using System.Globalization;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Sync.Peers;

namespace OpSync.Grains.Peers;

/// <summary>Describes a peer's connection and score for reports and chain grains.</summary>
/// <param name="GossipOnly">Chains for which the peer gossips new blocks but serves no old ones.</param>
internal sealed record PeerStatus(LinkState Link, PeerSnapshot Snapshot, ulong[] GossipOnly)
{
    /// <summary>Maximum length of a problem description sent to chain grains.</summary>
    private const int ProblemLengthMax = 280;

    /// <summary>A peer that has not identified itself yet is assumed to serve every chain.</summary>
    public static bool Serves(LinkState link, ulong chainId) => !link.Identified || Array.IndexOf(link.Chains, chainId) >= 0;

    /// <summary>Describes the rate limit of an endpoint that is still in use; empty if there is none.</summary>
    private string Limits =>
        Snapshot.Limit is { } limit ? string.Create(CultureInfo.InvariantCulture, $"limited to {limit:0} calls a second") : "";

    /// <summary>
    /// Describes why the peer is unusable or throttled for a chain, and what happens next. Empty if there is no problem.
    /// </summary>
    public string DescribeProblem(ulong chain)
    {
        string text = DescribeSanction() ?? DescribeLink(chain);
        return text.Length <= ProblemLengthMax ? text : text[..ProblemLengthMax];
    }

    /// <summary>Returns the requests of a chain that the peer keeps failing, or null.</summary>
    public SourceFailure? FindFailure(ulong chain)
    {
        if (Snapshot.BannedUntil is not null) return null;
        if (Link.Connected) return Array.Find(Link.Failures, f => f.ChainId == chain);
        return Link.Error is { } error ? new SourceFailure(chain, FetchedData.Blocks, Heights: null, error) : null;
    }

    public PeerReport ToReport(PeerKey key, PeerDocument document, int inFlight, PeerWork[] ranges)
    {
        SourceFailure? failure = document.Chains.Select(FindFailure).FirstOrDefault(static f => f is not null);
        return new PeerReport
        {
            PeerId = key.Value,
            Addresses = [.. document.Addresses],
            Chains = [.. document.Chains],
            Configured = document.Configured,
            Found = document.Found,
            GossipOnly = GossipOnly.Length > 0,
            Connected = Link.Connected,
            Problem = Link.Connected && failure is not null ? failure.Describe() : DescribeState(document.Chains),
            Advice = failure?.Error.Advice,
            Agent = Link.Agent,
            Score = Snapshot.Score,
            BannedUntil = Snapshot.BannedUntil,
            RestingUntil = Snapshot.CooldownUntil,
            InFlight = inFlight,
            Requests = Snapshot.Requests,
            Ok = Snapshot.Count(FetchOutcome.Good),
            NotFound = Snapshot.Count(FetchOutcome.NotFound),
            RateLimited = Snapshot.Count(FetchOutcome.RateLimited),
            Timeouts = Snapshot.Count(FetchOutcome.Timeout),
            Failed = Snapshot.Count(FetchOutcome.Failed),
            Malformed = Snapshot.Count(FetchOutcome.Malformed),
            Rejected = Snapshot.Count(FetchOutcome.HashMismatch),
            Bytes = Snapshot.Bytes,
            Ledger = [.. Snapshot.Ledger.Select(e => new PeerLedgerEntry(e.When, e.Reason, e.Amount))],
            Blocked = Snapshot.Blocked,
            Protected = Snapshot.Protected,
            Rate = Snapshot.Rate,
            InFlightMax = Snapshot.InFlightLimit,
            Ranges = ranges,
        };
    }

    private string DescribeState(List<ulong> chains)
    {
        if (Link.Problem.Length > 0 || !Link.Identified || GossipOnly.Length > 0) return Link.Problem;
        return chains.Exists(chain => Serves(Link, chain)) ? Limits : "does not serve the chain";
    }

    private string DescribeLink(ulong chain)
    {
        if (Link is { Connected: false, Error: not null }) return $"is unusable: {Link.Problem}";
        if (!Link.Connected) return $"{(Link.Problem.Length > 0 ? Link.Problem : "is not connected")}, reconnecting";
        if (GossipOnly.Contains(chain)) return "";
        if (!Serves(Link, chain)) return PeerAvailabilityUpdate.OtherChain;
        if (FindFailure(chain) is { } failure) return failure.Describe();
        return Limits.Length > 0 ? $"is {Limits}" : "";
    }

    private string? DescribeSanction()
    {
        if (Snapshot.BannedUntil == DateTimeOffset.MaxValue) return "is blocked until an operator unblocks it";
        string offense = Snapshot.Offense.Length > 0 ? Snapshot.Offense : "timed out";
        if (Snapshot.BannedUntil is { } end)
        {
            return Snapshot.Blocked ? $"is blocked until {FormatTime(end)}" : $"is banned until {FormatTime(end)}: it {offense}";
        }

        return Snapshot.CooldownUntil is { } until ? $"is in cooldown until {FormatTime(until)}: it {offense}" : null;
    }

    private static string FormatTime(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss'Z'", CultureInfo.InvariantCulture);
}
