using System.Globalization;
using System.Text.RegularExpressions;

namespace OpSync.Contracts.Monitoring;

/// <summary>Groups incidents so that each cause is reported once, with everything it affects.</summary>
public static partial class Incidents
{
    /// <summary>Maximum number of names in a sentence. The rest appear only in lists.</summary>
    private const int NamesMax = 3;

    /// <summary>Maximum length of a name.</summary>
    private const int NameMax = 64;

    /// <summary>Groups incidents by cause, ordered by the first incident of each group.</summary>
    public static IEnumerable<IReadOnlyList<Incident>> GroupByCause(IEnumerable<Incident> incidents) =>
        incidents.GroupBy(static i => i.Cause ?? i.Id).Select(static g => (IReadOnlyList<Incident>)[.. g]);

    /// <summary>Returns a natural sort key: <c>node-2</c> sorts before <c>node-10</c>.</summary>
    public static string SortKeyOf(string name) => Digits().Replace(name, static m => m.Value.PadLeft(NameMax, '0'));

    /// <summary>Formats the affected nodes for use in a sentence; null if there are none.</summary>
    public static string? FormatNodes(IEnumerable<Incident> group) => FormatNames(group.Select(static i => i.Node));

    /// <summary>Formats the affected chains for use in a sentence; null if there are none.</summary>
    public static string? FormatChains(IEnumerable<Incident> group, Func<ulong, string> nameOf) =>
        FormatNames(group.Select(static i => i.ChainId).OfType<ulong>().Distinct().Select(nameOf));

    /// <summary>
    /// Formats names for use in a sentence: <c>a, b and c</c>, or <c>a, b, c and 38 others</c>; null if there are none.
    /// </summary>
    public static string? FormatNames(IEnumerable<string?> names)
    {
        string[] all = [.. names.OfType<string>().OrderBy(SortKeyOf, StringComparer.Ordinal)];
        return all.Length switch
        {
            0 => null,
            1 => all[0],
            <= NamesMax + 1 => $"{string.Join(", ", all[..^1])} and {all[^1]}",
            _ => string.Create(
                CultureInfo.InvariantCulture, $"{string.Join(", ", all[..NamesMax])} and {all.Length - NamesMax} others"),
        };
    }

    [GeneratedRegex("[0-9]+")]
    private static partial Regex Digits();
}
