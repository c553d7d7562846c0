using System.Text.RegularExpressions;
using Xunit;

namespace OpSync.Conventions.Sources;

/// <summary>Log collectors can rely on event ids.</summary>
public sealed partial class LogMessageTests
{
    [Fact]
    public void Event_ids_are_unique()
    {
        string[] ids =
            [.. SourceTree.CSharp("src").SelectMany(static f => EventId().Matches(f.Text)).Select(static m => m.Groups[1].Value)];
        Assert.True(ids.Length > 100);
        Assert.Empty(ids.CountBy(static id => id).Where(static id => id.Value > 1));
    }

    [GeneratedRegex(@"\[LoggerMessage\(\s*(?:EventId = )?(\d+)")]
    private static partial Regex EventId();
}
