using System.Text.RegularExpressions;
using Xunit;

namespace OpSync.Conventions.Sources;

/// <summary>Log collectors can rely on event ids and field names.</summary>
public sealed partial class LogMessageTests
{
    [Fact]
    public void Event_ids_are_unique()
    {
        string[] ids =
            [.. SourceTree.CSharp("src").SelectMany(static f => EventId().Matches(f.Text)).Select(static m => m.Groups[1].Value)];
        Assert.True(ids.Length > 100);
        Assert.DoesNotContain(ids.CountBy(static id => id), static id => id.Value > 1);
    }

    /// <summary>The standard names are Reason, Node, ChainId, PeerId and RangeId. Chain is the name beside a ChainId.</summary>
    [Fact]
    public void Log_templates_use_no_synonyms_of_the_standard_field_names() =>
        Assert.DoesNotContain(Declarations(), static d => Synonym().IsMatch(d));

    /// <summary>Subject is display text, which a search by field does not find.</summary>
    [Fact]
    public void Log_message_with_a_Subject_placeholder_also_has_a_ChainId_parameter() => Assert.All(
        Declarations().Where(static d => d.Contains("{Subject}", StringComparison.Ordinal)),
        static d => Assert.Contains("ulong? ChainId", d, StringComparison.Ordinal));

    private static string[] Declarations()
    {
        string[] all =
            [.. SourceTree.CSharp("src").SelectMany(static f => Declaration().Matches(f.Text)).Select(static m => m.Value)];
        Assert.True(all.Length > 100);
        return all;
    }

    [GeneratedRegex(@"\[LoggerMessage\(.*?partial void [^;]+;", RegexOptions.Singleline)]
    private static partial Regex Declaration();

    [GeneratedRegex(@"\{(?:Problem|Fault|Error|Failure|Cause|Why|NodeName|Chain(?!\} \(\{ChainId)|ChainName|Peer|Range)[}:]")]
    private static partial Regex Synonym();

    [GeneratedRegex(@"\[LoggerMessage\(\s*(?:EventId = )?(\d+)")]
    private static partial Regex EventId();
}
