using System.Diagnostics;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Released;

/// <summary>Runs the documented workflows of each release, as shell scripts, against this build.</summary>
public sealed class ScenarioTests
{
    [Long]
    [Theory]
    [InlineData("70af99e")]
    [InlineData("9aee1b4")]
    [InlineData("ae2fa5ad")]
    [InlineData("b6754b9c")]
    [InlineData("3a1ee15b")]
    [InlineData("69b92daa")]
    [InlineData("c0b8694a")]
    public async Task Script_written_for_a_release_still_works(string release)
    {
        Skip.UnlessLinux();
        Skip.UnlessTool("curl");
        Skip.UnlessTool("jq");
        using TempDirectory temp = new();
        await using RpcEndpoint node = new(7735701, static _ => null);
        string scripts = RepositoryRoot.Combine("tests", "EndToEnd", "Released", "Scenarios");
        ProcessStartInfo start = new("bash", ["-c", """exec 2>&1; . "$0/common.sh"; . "$0/$1.sh" """, scripts, release])
        {
            WorkingDirectory = temp.Path,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            Environment =
            {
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
