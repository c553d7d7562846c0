using System.Diagnostics;
using System.Security.Cryptography;
using System.Text;
using OpSync.Hosting;

namespace OpSync.Cli.Nodes;

/// <summary>The script of a rolling restart, validated so that no node is drained for a script that cannot start.</summary>
internal sealed class RestartScript
{
    private const string Shell = "/bin/sh";

    /// <summary>Number of bytes that Linux reads to identify an executable.</summary>
    private const int HeaderSize = 256;

    private const UnixFileMode Executable = UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;

    private readonly string[] _command;

    /// <param name="source">The script's text file; null for a binary.</param>
    private RestartScript(string[] given, string[] command, string? source)
    {
        _command = command;
        Name = given[0];
        byte[] commandHash = SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\0', given)));
        Fingerprint = $"{Shorten(commandHash)}-{HashContent(source)}";
    }

    public string Name { get; }

    /// <summary>
    /// Short hashes of the command line and of the file's content, both of which may contain secrets. They are separate, because
    /// operators fix a script before they resume.
    /// </summary>
    public string Fingerprint { get; }

    /// <summary>Returns whether two fingerprints have the same command line, regardless of the file's content.</summary>
    public static bool IsSameCommand(string first, string second) => first.Split('-')[0] == second.Split('-')[0];

    /// <param name="given">The program and its arguments.</param>
    /// <exception cref="UsageException">The script cannot start.</exception>
    public static RestartScript Validate(string[] given)
    {
        if (OperatingSystem.IsWindows()) return new RestartScript(given, given, source: null);

        string name = given[0];
        string[] files = [.. Locate(name)];
        if (files.Length == 0) throw new UsageException($"Script '{name}' not found.");
        string path = Array.Find(files, IsExecutable)
            ?? throw new UsageException($"Script '{name}' is not executable. Run: chmod +x {files[0]}");
        string? shellScript = FindShellScript(given);

        string? header = ReadTextHeader(path);
        string[] command = [path, .. given[1..]];
        if (header is null) return new RestartScript(given, command, shellScript);

        // Shells run a text file without a shebang with sh, but the kernel rejects it.
        bool hasShebang = header.StartsWith("#!", StringComparison.Ordinal);
        CheckInterpreter(name, hasShebang ? header[2..].Split('\n')[0] : Shell);
        return new RestartScript(given, hasShebang ? command : [Shell, .. command], path);
    }

    public ProcessStartInfo CreateStartInfo() => new(_command[0], _command[1..]);

    /// <summary>Returns the file of a command such as <c>bash upgrade.sh</c>, or null for other commands.</summary>
    private static string? FindShellScript(string[] given)
    {
        if (Path.GetFileName(given[0]) is not ("sh" or "bash")) return null;
        if (given is not [_, [not ('-' or '+'), ..] file, ..]) return null;
        return Locate(file).FirstOrDefault() ?? throw new UsageException($"Script '{file}' not found.");
    }

    private static string HashContent(string? path)
    {
        if (path is null) return "";

        // Reading a pipe, which has no length, would consume the script.
        FileSystemInfo target = File.ResolveLinkTarget(path, returnFinalTarget: true) ?? new FileInfo(path);
        if (target is not FileInfo { Exists: true, Length: > 0 }) return "";
        using FileStream file = File.OpenRead(path);
        return Shorten(SHA256.HashData(file));
    }

    private static string Shorten(byte[] hash) => Convert.ToHexStringLower(hash.AsSpan(0, 4));

    private static void CheckInterpreter(string name, string line)
    {
        if (line.EndsWith('\r')) throw new UsageException($"Script '{name}' has Windows line endings. Convert them to LF.");
        string[] words = line.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries);
        if (words.Length == 0) throw new UsageException($"Script '{name}' has no interpreter after '#!'.");
        bool usesEnv = words is ["/usr/bin/env", [not '-', ..]];
        string interpreter = usesEnv ? words[1] : words[0];
        bool isFound = usesEnv ? Locate(interpreter).Any(IsExecutable) : IsExecutable(interpreter);
        if (!isFound) throw new UsageException($"Script '{name}' cannot start: its interpreter '{interpreter}' was not found.");
    }

    /// <summary>Returns the files with a name in the directories that <see cref="Process"/> searches.</summary>
    private static IEnumerable<string> Locate(string name)
    {
        string[] searchPath = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator);
        string[] directories = name.Contains('/', StringComparison.Ordinal)
            ? ["."]
            : [Path.GetDirectoryName(Environment.ProcessPath) ?? ".", ".", .. searchPath];
        return directories.Select(d => Path.Combine(d, name)).Where(Path.Exists).Select(static f => Path.GetFullPath(f));
    }

    private static bool IsExecutable(string file) =>
        File.Exists(file) && (OperatingSystem.IsWindows() || (File.GetUnixFileMode(file) & Executable) != 0);

    /// <summary>Returns the start of a script, or null for a binary.</summary>
    private static string? ReadTextHeader(string path)
    {
        try
        {
            using FileStream file = File.OpenRead(path);
            Span<byte> header = stackalloc byte[HeaderSize];
            header = header[..file.Read(header)];
            return header.Contains((byte)0) ? null : Encoding.UTF8.GetString(header);
        }
        catch (UnauthorizedAccessException) when (
            !OperatingSystem.IsWindows() && (File.GetUnixFileMode(path) & Executable) != UnixFileMode.UserExecute)
        {
            return null;   // a binary such as sudo may be executable without being readable
        }
    }
}
