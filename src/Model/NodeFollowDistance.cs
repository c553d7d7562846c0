using System.Globalization;

namespace OpSync.Model;

/// <summary>How far a client is kept behind the newest block.</summary>
/// <param name="Rank">Its newest block is the newest one of this rank; <see cref="TrustRank.Signed"/> if only the age
/// counts.</param>
/// <param name="Age">It is older than the newest one by this.</param>
public readonly record struct NodeFollowDistance(TrustRank Rank, TimeSpan Age)
{
    private static readonly TimeSpan AgeMax = TimeSpan.FromDays(30);

    /// <summary>Reads <c>safe</c>, <c>finalized</c>, or a time such as <c>90m</c>, <c>1h</c> or <c>2d</c>; false for anything
    /// else.</summary>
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
            || count * (long)minutes is not (> 0 and var age) || age > AgeMax.TotalMinutes) return false;
        trail = new NodeFollowDistance(TrustRank.Signed, TimeSpan.FromMinutes(age));
        return true;
    }

    /// <summary>For people, after "it is kept".</summary>
    public override string ToString() => Rank switch
    {
        TrustRank.Finalized => "at the finalized head",
        TrustRank.Safe => "at the safe head",
        _ => string.Create(CultureInfo.InvariantCulture, $"{Age.TotalMinutes:0} minutes behind the newest block"),
    };
}
