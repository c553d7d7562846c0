using System.Globalization;

namespace OpSync.Sync.Storing;

/// <summary>Defines the caller quota: how much peers and callers without the scope admin may add to a chain's store.</summary>
public static class CallerQuotaRules
{
    /// <summary>The quota on PostgreSQL, whose free space is unknown, unless the operator has set a retention.</summary>
    public const long PostgresBytes = 10_000_000_000;

    private const string Opening = "The caller quota of this chain is used up";

    /// <summary>Returns the human-readable reason for refusing work beyond a quota.</summary>
    public static string Describe(long quota) => string.Create(
        CultureInfo.InvariantCulture,
        $"{Opening}: without chains[].keep, peers and tokens without the scope admin may add {quota / 1e9:0.#} GB to the "
            + $"database. The operator can set 'keep', also to 'all', or delete old blocks ('opsync blocks prune') or "
            + $"callers' states ('opsync state').");

    /// <summary>Returns true if the status text of a range or a state sync says that the quota has stopped it.</summary>
    public static bool IsRefusal(string text) => text.StartsWith(Opening, StringComparison.Ordinal);

    /// <summary>Returns the size up to which old receipts are cached. They expire, so they must not use up the quota.</summary>
    public static long ReceiptBytesOf(long quota) => quota / 10;
}
