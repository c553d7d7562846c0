using System.Diagnostics;
using OpSync.Dashboard.Kit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Dashboard;

/// <summary>Dashboard logic that needs no browser: wording, proportions and requests.</summary>
public sealed class ScriptTests
{
    [Long]
    [Fact]
    public async Task Dashboard_script_tests_pass()
    {
        string[] files = Directory.GetFiles(RepositoryRoot.Combine("tests", "Dashboard", "Scripts"), "*.test.mjs");
        Assert.NotEmpty(files);
        using Process run = Scenes.Run(["--test", .. files]);

        string output = await run.StandardOutput.ReadToEndAsync(TestContext.Current.CancellationToken);

        await run.WaitForExitAsync(TestContext.Current.CancellationToken);
        Assert.True(run.ExitCode == 0, output);
    }
}
