using System.Diagnostics;
using OpSync.TestKit;
using Xunit;

namespace OpSync.K8s.Releases;

/// <summary>Checks that the release script completes and that the manual lists all its artifacts.</summary>
public sealed class ReleaseTests
{
    [Fact]
    public async Task Release_contains_the_documented_artifacts_and_verifies_as_documented()
    {
        Skip.UnlessLinux();
        Skip.UnlessTool("git");
        Skip.UnlessTool("ssh-keygen");
        CancellationToken stop = TestContext.Current.CancellationToken;
        string work = Directory.CreateTempSubdirectory("opsync-release-").FullName;
        try
        {
            string command = $"{RepositoryRoot.Combine("tests", "K8s", "Releases", "try.sh")} {work} 2>&1";
            ProcessStartInfo start = new("bash", ["-c", command]) { RedirectStandardOutput = true };
            using Process script = Process.Start(start)!;
            string said = await script.StandardOutput.ReadToEndAsync(stop);
            await script.WaitForExitAsync(stop);
            Assert.True(script.ExitCode == 0, said);
        }
        finally
        {
            Directory.Delete(work, recursive: true);
        }
    }
}
