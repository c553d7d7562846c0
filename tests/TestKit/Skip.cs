using System.Net;
using System.Net.Sockets;

namespace OpSync.TestKit;

/// <summary>Skips a test if part of its environment is missing.</summary>
/// <remarks>
/// xunit.v3 recognizes a skip by a prefix in the exception message, so this library needs no reference to xunit.
/// </remarks>
public static class Skip
{
    private const string Token = "$XunitDynamicSkip$";

    /// <summary>Skips unless <paramref name="condition"/> holds.</summary>
    public static void Unless(bool condition, string reason)
    {
        if (!condition) throw new SkippedTestException(Token + reason);
    }

    /// <summary>Skips unless the executable is on PATH.</summary>
    public static void UnlessTool(string name) => Unless(FindTool(name) is not null, $"'{name}' is not installed.");

    /// <summary>Skips unless an environment variable is set, and returns its value.</summary>
    public static string UnlessVariable(string name)
    {
        string? value = Environment.GetEnvironmentVariable(name);
        Unless(!string.IsNullOrEmpty(value), $"The environment variable {name} is not set.");
        return value!;
    }

    /// <summary>Skips unless the test runs on Linux.</summary>
    public static void UnlessLinux() => Unless(OperatingSystem.IsLinux(), "Needs Linux.");

    /// <summary>Skips unless all of 127.0.0.0/8 is local, as on Linux. macOS has only 127.0.0.1.</summary>
    public static void UnlessLoopbackAliases()
    {
        using Socket probe = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            probe.Bind(IPEndPoint.Parse("127.0.0.2:0"));
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.AddressNotAvailable)
        {
            Unless(false, "Needs 127.0.0.2 and 127.0.0.3 on the loopback interface.");
        }
    }

    /// <summary>The full path of an executable on the search path, or null.</summary>
    public static string? FindTool(string name)
    {
        string file = OperatingSystem.IsWindows() ? name + ".exe" : name;
        return (Environment.GetEnvironmentVariable("PATH") ?? "")
            .Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries)
            .Select(folder => Path.Combine(folder, file))
            .FirstOrDefault(File.Exists);
    }

    private sealed class SkippedTestException(string message) : Exception(message);
}
