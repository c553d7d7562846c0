using System.Text.RegularExpressions;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Released;

/// <summary>Runs the commands of docs/guide/upgrade.md that copy and restore a data directory.</summary>
public sealed class UpgradeGuideTests
{
    /// <summary>Omits the commands that change the system. Each reading of the clock is a second later.</summary>
    private const string Stubs = """
        sudo() { case $1 in systemctl | install) ;; *) "$@" ;; esac; }
        date() { echo >>clock; command date -d "@$(wc -l <clock)" "$@"; }
        """;

    [Fact]
    public async Task Each_rollback_restores_the_data_from_before_the_latest_upgrade()
    {
        Skip.UnlessLinux();
        using TempDirectory temp = new();
        string upgrade = CommandsOf("Upgrade one instance");
        string restore = CommandsOf("Restore the copy");
        string script = $"""
            {Stubs}
            mkdir lib lib/opsync
            echo first >lib/opsync/data
            {upgrade}
            echo second >lib/opsync/data
            {upgrade}
            echo migrated >lib/opsync/data
            {restore}
            cat lib/opsync/data >restored
            {upgrade}
            echo migrated >lib/opsync/data
            {restore}
            cat lib/opsync/data >>restored
            """;

        (int exitCode, string output) = await JsEnvironment.RunAsync("bash", ["-euc", script], temp.Path);

        Assert.True(exitCode == 0, output);
        Assert.Equal(["second", "second"], File.ReadLines(temp["restored"]));
        Assert.All(Directory.GetDirectories(temp["lib"]), static copy => Assert.Empty(Directory.GetDirectories(copy)));
    }

    /// <summary>Returns the first shell block below a heading, for a data directory inside the working directory.</summary>
    private static string CommandsOf(string heading)
    {
        string page = File.ReadAllText(RepositoryRoot.Combine("docs", "guide", "upgrade.md"));
        Match block = Regex.Match(page, $"# {heading}\n.*?```sh\n(.*?)```", RegexOptions.Singleline);
        Assert.True(block.Success, heading);
        return block.Groups[1].Value.Replace("/var/lib/", "lib/", StringComparison.Ordinal);
    }
}
