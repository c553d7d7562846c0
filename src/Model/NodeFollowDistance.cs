using System.Globalization;

namespace OpSync.Model;

/// <summary>How far a client is deliberately held behind the latest block.</summary>
/// <param name="Rank">
/// The client's head is the latest block of this rank; <see cref="TrustRank.Signed"/> if only the age applies.
/// </param>
/// <param name="Age">How much older the client's head is than the latest block.</param>
public readonly record struct NodeFollowDistance(TrustRank Rank, TimeSpan Age)
{
    private static readonly TimeSpan AgeMax = TimeSpan.FromDays(30);

    /// <summary>
    /// Parses <c>safe</c>, <c>finalized</c>, or a duration such as <c>90m</c>, <c>1h</c> or <c>2d</c>. Returns false for anything
    /// else.
    /// </summary>
    public static bool TryParse(string text, out NodeFollowDistance trail)
    {
        trail = default;
        text = text.Trim().ToLowerInvariant();
        if (text.Length < 2) return false;
        if (text is "safe" or "finalized")
        {
            trail = new NodeFollowDistance(text == "safe" ? TrustRank.Safe : TrustRank.Finalized, TimeSpan.Zero);
            return true;
        }

        int minutes = text[^1] switch { 'm' => 1, 'h' => 60, 'd' => 1440, _ => 0 };
        if (!uint.TryParse(text.AsSpan(0, text.Length - 1), NumberStyles.None, CultureInfo.InvariantCulture, out uint count)
            || count * (long)minutes is not (> 0 and var age) || age > AgeMax.TotalMinutes)
        {
            return false;
        }

        trail = new NodeFollowDistance(TrustRank.Signed, TimeSpan.FromMinutes(age));
        return true;
    }

    /// <summary>Returns a human-readable phrase that describes where the client is held, such as "at the safe head".</summary>
    public override string ToString() => Rank switch
    {
        TrustRank.Finalized => "at the finalized head",
        TrustRank.Safe => "at the safe head",
        _ => string.Create(CultureInfo.InvariantCulture, $"{Age.TotalMinutes:0} minutes behind the newest block"),
    };
}
