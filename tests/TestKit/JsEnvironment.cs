using System.Collections.Concurrent;
using System.Diagnostics;
using Xunit;

namespace OpSync.TestKit;

/// <summary>
/// Finds node and npm and installs the pinned packages of a folder once per machine, into the build's artifacts.
/// </summary>
internal static class JsEnvironment
{
    /// <summary>A remote registry can fail transiently.</summary>
    private const int TriesMax = 3;

    private static readonly ConcurrentDictionary<string, Lazy<Task<(string? Directory, string? Missing)>>> Ready = new();

    /// <summary>
    /// Returns the directory with the installed packages. Skips the calling test if node, npm or the registry is unavailable.
    /// </summary>
    /// <param name="folder">Folder in the test project with package.json, package-lock.json and scripts.</param>
    /// <param name="project">Test project folder under tests.</param>
    public static Task<string> RequireAsync(string folder = "js", string project = "Interop") =>
        SkipUnlessInstalledAsync(InstallAsync(folder, project));

    /// <summary>Like <see cref="RequireAsync"/>, for a folder under tools.</summary>
    public static Task<string> RequireToolAsync(string folder) =>
        SkipUnlessInstalledAsync(InstallOnceAsync(Path.Combine("tools", folder), $"tools-{folder}"));

    /// <summary>Installs the packages of a folder. Returns their directory, or the reason why they are missing.</summary>
    public static Task<(string? Directory, string? Missing)> InstallAsync(string folder, string project = "Interop") =>
        InstallOnceAsync(Path.Combine("tests", project, folder), $"{project.ToLowerInvariant()}-{folder}");

    private static async Task<string> SkipUnlessInstalledAsync(Task<(string? Directory, string? Missing)> installation)
    {
        (string? directory, string? missing) = await installation;
        Assert.SkipUnless(directory is not null, missing ?? "");
        return directory!;
    }

    private static Task<(string? Directory, string? Missing)> InstallOnceAsync(string folder, string name) =>
        Ready.GetOrAdd(folder, _ => new(() => PrepareAsync(folder, name))).Value;

    private static async Task<(string? Directory, string? Missing)> PrepareAsync(string folder, string name)
    {
        string root = RepositoryRoot.Directory;
        string source = Path.Combine(root, folder);
        string target = Path.Combine(root, "artifacts", name);
        if (await RunAsync("node", ["--version"], root) is { ExitCode: not 0 } node)
            return (null, $"node cannot be started: {node.Output}");
        Directory.CreateDirectory(target);
        foreach (string file in Directory.EnumerateFiles(source, "*", SearchOption.AllDirectories))
        {
            string copy = Path.Combine(target, Path.GetRelativePath(source, file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(file, copy, overwrite: true);
        }


        string stamp = Path.Combine(target, "installed.lock");
        string lockFile = await File.ReadAllTextAsync(Path.Combine(source, "package-lock.json"));
        if (File.Exists(stamp) && await File.ReadAllTextAsync(stamp) == lockFile) return (target, null);
        for (int tries = 1;
            await RunAsync("npm", ["ci", "--no-audit", "--no-fund", "--ignore-scripts"], target) is { ExitCode: not 0 } npm;
            tries++)
        {
            if (tries == TriesMax) return (null, $"npm could not install the packages of {folder}: {npm.Output}");
        }

        await File.WriteAllTextAsync(stamp, lockFile);
        return (target, null);
    }

    /// <summary>Runs a program to completion.</summary>
    public static async Task<(int ExitCode, string Output)> RunAsync(string program, string[] arguments, string directory)
    {
        try
        {
            ProcessTextOutput run = await Process.RunAndCaptureTextAsync(new ProcessStartInfo(program, arguments)
            {
                WorkingDirectory = directory,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            });
            return (run.ExitStatus.ExitCode, run.StandardOutput + run.StandardError);
        }
        catch (System.ComponentModel.Win32Exception e)
        {
            return (-1, $"{program}: {e.Message}");
        }
    }
}
