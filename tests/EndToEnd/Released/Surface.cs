using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Released;

/// <summary>
/// Compares what this build offers with what the last release offered. Additions are fine; users rely on the rest.
/// </summary>
internal static class Surface
{
    /// <summary>
    /// If set, the current lists are written to this directory instead of being compared. Used to record a release.
    /// </summary>
    private const string RecordVariable = "OPSYNC_RECORD_SURFACE";

    /// <summary>True if the current lists are written instead of compared.</summary>
    public static bool IsRecording => Environment.GetEnvironmentVariable(RecordVariable) is { Length: > 0 };

    /// <summary>Fails with a list of the recorded entries that no longer exist.</summary>
    /// <param name="name">File with one entry per line.</param>
    /// <param name="offered">The entries of this build.</param>
    public static async Task AssertOffersAsync(string name, IEnumerable<string> offered)
    {
        string[] today = [.. offered.Distinct().Order(StringComparer.Ordinal)];
        if (IsRecording)
        {
            await RecordAsync(name, string.Concat(today.Select(e => e + "\n")));
            return;
        }

        string[] recorded = [.. File.ReadLines(ReleasedFiles.SurfaceFile(name))];
        Assert.NotEmpty(recorded);
        string[] missing = [.. recorded.Except(today)];
        Assert.True(
            missing.Length == 0, $"The last release offered this, and this build does not:\n{string.Join('\n', missing)}");
    }

    /// <summary>Writes a file to the recording directory.</summary>
    public static Task RecordAsync(string name, string text)
    {
        string directory = Environment.GetEnvironmentVariable(RecordVariable)!;
        Directory.CreateDirectory(directory);
        return File.WriteAllTextAsync(Path.Combine(directory, name), text, TestContext.Current.CancellationToken);
    }
}
