using System.Diagnostics;
using System.Globalization;

namespace OpSync.Storage.Tests;

internal static class DiskUsage
{
    /// <summary>Returns the bytes that a directory occupies on disk, which excludes the holes of sparse files.</summary>
    public static long Of(string path)
    {
        ProcessTextOutput du = Process.RunAndCaptureText("du", ["-s", "--block-size=1", path]);
        return long.Parse(du.StandardOutput.Split('\t')[0], CultureInfo.InvariantCulture);
    }
}
