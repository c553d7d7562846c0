using System.Globalization;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Sync.Peers;

namespace OpSync.Grains.Peers;

/// <summary>Describes a peer's connection and score for reports and chain grains.</summary>
/// <param name="gossipOnly">Chains for which the peer gossips new blocks but serves no old ones.</param>
internal sealed class PeerStatus(LinkState link, PeerSnapshot snapshot, ulong[] gossipOnly)
{
    /// <summary>Maximum length of a problem description sent to chain grains.</summary>
    private const int ProblemLengthMax = 160;

    /// <summary>A peer that has not identified itself yet is assumed to serve every chain.</summary>
    public static bool Serves(LinkState link, ulong chainId) => !link.Identified || Array.IndexOf(link.Chains, chainId) >= 0;

    /// <summary>Describes the rate limit of an endpoint that is still in use; empty if there is none.</summary>
    private string Limits =>
        link.Limit is { } limit ? string.Create(CultureInfo.InvariantCulture, $"limited to {limit:0} calls a second") : "";

    /// <summary>
    /// Describes why the peer is unusable or throttled for a chain, and what happens next. Empty if there is no problem.
    /// </summary>
    public string DescribeProblem(ulong chain)
    {
        string text = DescribeSanction() ?? DescribeLink(chain);
        return text.Length <= ProblemLengthMax ? text : text[..ProblemLengthMax];
    }

    public PeerReport ToReport(PeerKey key, PeerDocument document, int inFlight, PeerWork[] ranges)
    {
        return new PeerReport
        {
            PeerId = key.Value,
            Addresses = [.. document.Addresses],
            Chains = [.. document.Chains],
            Configured = document.Configured,
            Found = document.Found,
            GossipOnly = gossipOnly.Length > 0,
            Connected = link.Connected,
            Problem = DescribeState(document.Chains),
            Agent = link.Agent,
            Score = snapshot.Score,
            BannedUntil = snapshot.BannedUntil,
            RestingUntil = snapshot.CooldownUntil,
            InFlight = inFlight,
            Requests = snapshot.Requests,
            Ok = snapshot.Count(FetchOutcome.Good),
            NotFound = snapshot.Count(FetchOutcome.NotFound),
            RateLimited = snapshot.Count(FetchOutcome.RateLimited),
            Timeouts = snapshot.Count(FetchOutcome.Timeout),
            Failed = snapshot.Count(FetchOutcome.Failed),
            Malformed = snapshot.Count(FetchOutcome.Malformed),
            Rejected = snapshot.Count(FetchOutcome.HashMismatch),
            Bytes = snapshot.Bytes,
            Ledger = [.. snapshot.Ledger.Select(e => new PeerLedgerEntry(e.When, e.Reason, e.Amount))],
            Blocked = snapshot.Blocked,
            Protected = snapshot.Protected,
            Rate = snapshot.Rate,
            InFlightMax = snapshot.InFlightLimit,
            Ranges = ranges,
        };
    }

    private string DescribeState(List<ulong> chains)
    {
        if (link.Problem.Length > 0 || !link.Identified || gossipOnly.Length > 0) return link.Problem;
        return chains.Exists(chain => Serves(link, chain)) ? Limits : "does not serve the chain";
    }

    private string DescribeLink(ulong chain)
    {
        if (!link.Connected) return $"{(link.Problem.Length > 0 ? link.Problem : "is not connected")}, reconnecting";
        if (gossipOnly.Contains(chain)) return "";
        if (!Serves(link, chain)) return PeerAvailabilityUpdate.OtherChain;
        return Limits.Length > 0 ? $"is {Limits}" : "";
    }

    private string? DescribeSanction()
    {
        if (snapshot.BannedUntil == DateTimeOffset.MaxValue) return "is blocked until an operator unblocks it";
        string offense = snapshot.Offense.Length > 0 ? snapshot.Offense : "timed out";
        if (snapshot.BannedUntil is { } end)
        {
            return snapshot.Blocked ? $"is blocked until {FormatTime(end)}" : $"is banned until {FormatTime(end)}: it {offense}";
        }

        return snapshot.CooldownUntil is { } until ? $"is in cooldown until {FormatTime(until)}: it {offense}" : null;
    }

    private static string FormatTime(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss'Z'", CultureInfo.InvariantCulture);
}
