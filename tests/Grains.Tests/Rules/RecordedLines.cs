using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Rules;

/// <summary>Checks a text file in this folder that may only grow. OPSYNC_WRITE_DOCS=1 adds new lines and removes none.</summary>
internal static class RecordedLines
{
    /// <summary>Fails if a recorded line is missing from this build, or if a line of this build is not recorded.</summary>
    public static async Task AssertKeptAsync(string file, IEnumerable<string> lines)
    {
        string path = RepositoryRoot.Combine("tests", "Grains.Tests", "Rules", file);
        string[] current = [.. lines.Distinct().Order(StringComparer.Ordinal)];
        string[] recorded = await File.ReadAllLinesAsync(path, TestContext.Current.CancellationToken);
        string[] missing = [.. recorded.Except(current)], added = [.. current.Except(recorded)];
        Assert.True(missing.Length == 0, $"Recorded in {file}, but missing from this build:\n{string.Join('\n', missing)}");
        if (added.Length == 0) return;
        Assert.True(
            Environment.GetEnvironmentVariable("OPSYNC_WRITE_DOCS") == "1",
            $"Not recorded in {file}. Run with OPSYNC_WRITE_DOCS=1 to add:\n{string.Join('\n', added)}");
        await File.WriteAllLinesAsync(path, current, TestContext.Current.CancellationToken);
    }
}
