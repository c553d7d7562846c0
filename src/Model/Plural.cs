using System.Globalization;
using System.Numerics;

namespace OpSync.Model;

/// <summary>Formats counts for messages.</summary>
public static class Plural
{
    /// <summary>Returns a count with a regular noun: <c>1 block</c>, <c>2 blocks</c>.</summary>
    public static string Of<T>(T count, string noun)
        where T : IBinaryInteger<T> =>
        string.Create(CultureInfo.InvariantCulture, $"{count} {noun}{(count == T.One ? "" : "s")}");
}
