using System.Globalization;
using System.Text.RegularExpressions;

namespace OpSync.Contracts.Monitoring;

/// <summary>One cause is told once, with everybody whom it concerns.</summary>
public static partial class Incidents
{
    /// <summary>So many names stand in a sentence. Who else there is, lists tell.</summary>
    private const int NamesMax = 3;

    /// <summary>Names are no longer.</summary>
    private const int NameMax = 64;

    /// <summary>Incidents by their cause, in the order of the first of each.</summary>
    public static IEnumerable<IReadOnlyList<Incident>> GroupByCause(IEnumerable<Incident> incidents) =>
        incidents.GroupBy(static i => i.Cause ?? i.Id).Select(static g => (IReadOnlyList<Incident>)[.. g]);

    /// <summary>Sorts names as people do: <c>node-2</c> stands before <c>node-10</c>.</summary>
    public static string SortKeyOf(string name) => Digits().Replace(name, static m => m.Value.PadLeft(NameMax, '0'));

    /// <summary>The nodes that incidents are about, as a sentence has them; null if they are about none.</summary>
    public static string? FormatNodes(IEnumerable<Incident> group) => FormatNames(group.Select(static i => i.Node));

    /// <summary>Names as a sentence has them: <c>a, b and c</c>, or <c>a, b, c and 38 others</c>; null if there are
    /// none.</summary>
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
