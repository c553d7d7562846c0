using System.Diagnostics;
using OpSync.TestKit;
using Xunit;

namespace OpSync.ProcessKit.Deployments;

/// <summary>A released version of OpSync, built from the repository's history and cached in the user's cache directory.</summary>
internal sealed class ReleasedProgram
{
    /// <summary>The commit of version 0.8.0.</summary>
    public const string LastRelease = "20419d15a";

    private readonly string _program;

    private ReleasedProgram(string program) => _program = program;

    /// <summary>Builds the version unless it is cached.</summary>
    public static async Task<ReleasedProgram> GetAsync(string commit)
    {
        Skip.UnlessTool("git");
        string target = Path.Combine(CacheDirectory(), "opsync", "releases", commit);
        string program = Path.Combine(target, "opsync");
        if (File.Exists(program)) return new ReleasedProgram(program);
        string source = Directory.CreateTempSubdirectory("opsync-released-").FullName;
        string partial = $"{target}.{Environment.ProcessId}";
        try
        {
            await RunAsync("sh", "-c", $"git -C '{RepositoryRoot.Directory}' archive {commit} | tar -x -C '{source}'");

            // A release may target an older .NET. The installed SDK builds it, and it runs on its own copy of that runtime.
            File.Delete(Path.Combine(source, "global.json"));
            await RunAsync(
                "dotnet", "build", "-c", "Release", "--self-contained", "--use-current-runtime", "-p:RestoreLockedMode=false",
                "-p:RunAnalyzers=false", "-p:GenerateDocumentationFile=false", "-p:TreatWarningsAsErrors=false",
                Path.Combine(source, "src", "Cli"), "-o", partial);
            Directory.Move(partial, target);
        }
        catch (IOException) when (File.Exists(program))
        {
            // The tests of another checkout have built it meanwhile.
        }
        finally
        {
            if (Directory.Exists(partial)) Directory.Delete(partial, recursive: true);
            Directory.Delete(source, recursive: true);
        }

        return new ReleasedProgram(program);
    }

    /// <summary>
    /// Returns a launcher that runs this version instead of the current build until <see cref="Leave"/> is called with the same
    /// name.
    /// </summary>
    /// <param name="name">Path of a marker file that does not exist yet.</param>
    public string[] Launcher(string name) =>
    [
        "sh", "-c",
        $"if [ -e '{name}' ]; then exec \"$@\"; fi; shift {Opsync.Command.Length}; exec '{_program}' \"$@\"", "sh",
    ];

    /// <summary>Makes the member's next start use the current build.</summary>
    public void Leave(string name) => File.WriteAllText(name, "");

    /// <summary>Makes the member's next start use this version again.</summary>
    public void Return(string name) => File.Delete(name);

    /// <summary>Outside the checkout, so that a clean clone need not build the same commit again.</summary>
    private static string CacheDirectory() => Environment.GetEnvironmentVariable("XDG_CACHE_HOME") is { Length: > 0 } configured
        ? configured
        : Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".cache");

    private static async Task RunAsync(params string[] command)
    {
        using Process process = Process.Start(new ProcessStartInfo(command[0], command[1..]) { RedirectStandardOutput = true })!;
        string output = await process.StandardOutput.ReadToEndAsync(TestContext.Current.CancellationToken);
        await process.WaitForExitAsync(TestContext.Current.CancellationToken);
        Assert.True(process.ExitCode == 0, output);
    }
}
