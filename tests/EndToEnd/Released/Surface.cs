using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Released;

/// <summary>
/// Compares what this build offers with what a released version offered. Additions are fine; users rely on the rest.
/// </summary>
internal static class Surface
{
    /// <summary>
    /// If set, today's lists are written to the directory that it names, and not compared: so a released version is recorded.
    /// </summary>
    private const string RecordVariable = "OPSYNC_RECORD_SURFACE";

    /// <summary>True if today's lists are written and not compared.</summary>
    public static bool IsRecording => Environment.GetEnvironmentVariable(RecordVariable) is { Length: > 0 };

    /// <summary>Fails by naming each recorded entry that is not there any more.</summary>
    /// <param name="name">File of the entries, one a line.</param>
    /// <param name="offered">What this build offers.</param>
    public static async Task AssertOffersAsync(string name, IEnumerable<string> offered)
    {
        string[] today = [.. offered.Distinct().Order(StringComparer.Ordinal)];
        if (IsRecording)
        {
            await RecordAsync(name, string.Concat(today.Select(e => e + "\n")));
            return;
        }

        string[] recorded = [.. ReleasedFiles.SurfaceFiles(name).SelectMany(File.ReadLines)];
        Assert.NotEmpty(recorded);
        string[] missing = [.. recorded.Except(today)];
        Assert.True(
            missing.Length == 0, $"A released version offered this, and this build does not:\n{string.Join('\n', missing)}");
    }

    /// <summary>Writes a file into the directory of the record.</summary>
    public static Task RecordAsync(string name, string text)
    {
        string directory = Environment.GetEnvironmentVariable(RecordVariable)!;
        Directory.CreateDirectory(directory);
        return File.WriteAllTextAsync(Path.Combine(directory, name), text, TestContext.Current.CancellationToken);
    }
}
