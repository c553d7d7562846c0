using System.Diagnostics;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Released;

/// <summary>Runs the documented workflows of the last release, as shell scripts, against this build.</summary>
public sealed class ScenarioTests
{
    [Full(Part.Upgrade)]
    [Theory]
    [InlineData("ranges")]
    [InlineData("data")]
    [InlineData("nodes")]
    [InlineData("stream")]
    public async Task Script_written_for_the_last_release_still_works(string scenario)
    {
        Skip.UnlessLinux();
        Skip.UnlessTool("curl");
        Skip.UnlessTool("jq");
        using TempDirectory temp = new();
        await using RpcEndpoint node = new(7735701, static _ => null);
        string scripts = RepositoryRoot.Combine("tests", "EndToEnd", "Released", "Scenarios");
        ProcessStartInfo start = new("bash", ["-c", """exec 2>&1; . "$0/common.sh"; . "$0/$1.sh" """, scripts, scenario])
        {
            WorkingDirectory = temp.Path,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            Environment =
            {
                ["HOME"] = temp.Path,
                ["OPSYNC"] = string.Join(' ', Opsync.Command),
                ["VECTORS"] = RepositoryRoot.Combine("tests", "Vectors", "released"),
                ["PORT"] = $"{FreePort.Find()}",
                ["NODE"] = node.Url.GetLeftPart(UriPartial.Authority),
            },
        };

        using Process script = Process.Start(start)!;
        try
        {
            CancellationToken token = TestContext.Current.CancellationToken;
            string output = await script.StandardOutput.ReadToEndAsync(token).WaitAsync(3 * TestTime.Max, token);
            await script.WaitForExitAsync(token);
            Assert.True(script.ExitCode == 0, output);
        }
        finally
        {
            script.Kill(entireProcessTree: true);
        }
    }
}
