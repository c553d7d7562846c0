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

    private RestartScript(string[] given, string[] command)
    {
        _command = command;
        Name = given[0];
        byte[] hash = SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\0', given)));
        Fingerprint = Convert.ToHexStringLower(hash.AsSpan(0, 4));
    }

    public string Name { get; }

    /// <summary>
    /// A short hash of the command line, which may contain secrets. The file's content is excluded, because operators fix a
    /// script before they resume.
    /// </summary>
    public string Fingerprint { get; }

    /// <param name="given">The program and its arguments.</param>
    /// <exception cref="UsageException">The script cannot start.</exception>
    public static RestartScript Validate(string[] given)
    {
        if (OperatingSystem.IsWindows()) return new RestartScript(given, given);

        string name = given[0];
        string[] files = [.. Locate(name)];
        if (files.Length == 0) throw new UsageException($"Script '{name}' not found.");
        string path = Array.Find(files, IsExecutable)
            ?? throw new UsageException($"Script '{name}' is not executable. Run: chmod +x {files[0]}");
        if (Path.GetFileName(name) is "sh" or "bash" && given is [_, [not ('-' or '+'), ..] file, ..] && !Locate(file).Any())
            throw new UsageException($"Script '{file}' not found.");

        string? header = ReadTextHeader(path);
        string[] command = [path, .. given[1..]];
        if (header is null) return new RestartScript(given, command);

        // Shells run a text file without a shebang with sh, but the kernel rejects it.
        bool hasShebang = header.StartsWith("#!", StringComparison.Ordinal);
        CheckInterpreter(name, hasShebang ? header[2..].Split('\n')[0] : Shell);
        return new RestartScript(given, hasShebang ? command : [Shell, .. command]);
    }

    public ProcessStartInfo CreateStartInfo() => new(_command[0], _command[1..]);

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
