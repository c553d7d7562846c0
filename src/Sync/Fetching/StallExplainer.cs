using System.Numerics;

namespace OpSync.Sync.Fetching;

/// <summary>Produces human-readable explanations of why a height is not being requested.</summary>
internal sealed class StallExplainer(HeightOrder order, RequestWindow window, PeerTable peers, WindowBudget bytes)
{
    /// <summary>Maximum number of peers listed in a message.</summary>
    private const int NamesMax = 8;

    /// <summary>Describes which peers are unavailable or throttled, and why; empty if none are.</summary>
    public string PeerProblems { get; set; } = "";

    private string KnownProblems => PeerProblems.Length > 0 ? $" {PeerProblems}." : "";

    /// <summary>Explains why no peer at all can be used; null if one can.</summary>
    public (StallReason Reason, string Text)? ExplainNoPeers(long offset, TimeSpan now)
    {
        ulong height = order.At(offset);
        if (now < bytes.LowMemoryUntil)
        {
            return (StallReason.MemoryShort,
                $"Failed to process block {height} locally: memory is low, or see the log for the cause. "
                    + "Retrying shortly.");
        }

        return peers.Count > 0 ? null : ExplainUnavailable(height);
    }

    /// <summary>Explains why a height is waiting although peers exist.</summary>
    public (StallReason Reason, string Text) ExplainWait(long offset, TimeSpan now)
    {
        ulong height = order.At(offset);
        if (window.Parked[offset])
        {
            double wait = Math.Max(0, (window[offset].RetryAt - now).TotalSeconds);
            if (window[offset].IsLocallyBlocked)
            {
                return (StallReason.StoreStalled,
                    $"Failed to process block {height} locally; see the log for the cause. Retrying in {wait:0.#} s.");
            }

            return (StallReason.NobodyHasHeight,
                $"No peer served block {height}. Tried: {DescribeTried(offset)}. Retrying in {wait:0.#} s."
                    + KnownProblems + AdviseEndpoint());
        }

        return peers.AnyAvailable || !window.Wanted[offset] ? (StallReason.None, "") : ExplainCooldowns(height, now);
    }

    /// <summary>Lists the peers that were tried for a height in this round.</summary>
    public string DescribeTried(long offset)
    {
        List<string> names = [];
        int more = 0;
        ReadOnlySpan<ulong> tried = window.Tried(offset);
        for (int word = 0; word < tried.Length; word++)
        {
            for (ulong bits = tried[word]; bits != 0; bits &= bits - 1)
            {
                if (names.Count == NamesMax) more++;
                else names.Add(peers[(word << 6) + BitOperations.TrailingZeroCount(bits)].Key.Value);
            }
        }

        if (names.Count == 0) return "none";
        return more == 0 ? string.Join(", ", names) : $"{string.Join(", ", names)} and {more} more";
    }

    private (StallReason Reason, string Text) ExplainUnavailable(ulong height) => (StallReason.NoPeers, PeerProblems.Length > 0
        ? $"No peer is available for block {height}: {PeerProblems}."
        : $"No peer is known that could serve block {height}. Add one that has it.");

    private (StallReason Reason, string Text) ExplainCooldowns(ulong height, TimeSpan now)
    {
        SortedSet<RefusalReason> reasons = peers.CooldownReasons(now);
        if (reasons.Count == 0) return (StallReason.None, "");   // a cooldown has just ended: the next step sends a request

        double wait = Math.Max(0, (peers.NextCooldownEnd(now) - now).TotalSeconds);
        string until = wait < TimeSpan.FromDays(1).TotalSeconds ? $" The next attempt is in {wait:0.#} s." : "";
        if (!reasons.Contains(RefusalReason.RateLimited) && !reasons.Contains(RefusalReason.InFlightFull))
        {
            // A request that was backed off was not sent either, although its peer is connected.
            if (PeerProblems.Length > 0 && reasons.Contains(RefusalReason.NotConnected)) return ExplainUnavailable(height);
            return (StallReason.NoPeers,
                $"None of {peers.Count} peers is available for block {height} ({string.Join(", ", reasons)}).{until}"
                    + KnownProblems);
        }

        return (StallReason.RateLimited, (peers.Count == 1
            ? $"The only peer that could serve block {height} is at its limit."
            : $"All {peers.Count} peers that could serve block {height} are at their limits.") + until + KnownProblems);
    }

    /// <summary>Clients that only OpSync drives cannot have a block that OpSync has missed.</summary>
    private string AdviseEndpoint()
    {
        if (PeerProblems.Split(' ').Any(EndpointKey.Is)) return "";   // an endpoint is configured, but failing
        foreach (ref readonly PeerEntry peer in peers.Known)
        {
            if (peer.IsPresent && !NodeSourceKey.Is(peer.Key.Value)) return "";
        }

        return " Add an execution RPC that has the block to chains[].endpoints.";
    }
}
