namespace OpSync.Storage.Tests;

/// <summary>A new directory that is deleted when the test ends.</summary>
internal sealed class TempDirectory : IDisposable
{
    public string Path { get; } = Directory.CreateTempSubdirectory("opsync-storage-").FullName;

    public string File(string name) => System.IO.Path.Combine(Path, name);

    /// <summary>Bytes that a directory really occupies.</summary>
    public static long DiskUse(string path)
    {
        using System.Diagnostics.Process du = WriterProcess.Start("du", ["-s", "--block-size=1", path]);
        return long.Parse(du.StandardOutput.ReadToEnd().Split('\t')[0], System.Globalization.CultureInfo.InvariantCulture);
    }

    public void Dispose() => Directory.Delete(Path, recursive: true);
}
