using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Lifecycle;

/// <summary>A host with development packages has libraries of the same names as the program's own.</summary>
public sealed class NativeLibraryTests
{
    [Long]
    [Fact]
    public async Task Libraries_on_the_search_path_are_not_used()
    {
        Skip.UnlessLinux();
        using TempDirectory temp = new();

        // This library loads, but has none of the functions.
        string other = File.ReadLines("/proc/self/maps").Select(static line => line.Split(' ')[^1])
            .First(static path => Path.GetFileName(path).StartsWith("libstdc++", StringComparison.Ordinal));
        foreach (string name in (string[])["libsodium.so", "libsecp256k1.so", "libe_sqlite3.so"])
            File.CreateSymbolicLink(temp[name], other);

        Opsync.Result demo = await Opsync.RunBehindAsync(
            ["env", $"LD_LIBRARY_PATH={temp.Path}"], ["demo", "--blocks", "50", "--peers", "1", "--json"]);

        demo.ExpectExit(0);
    }
}
