using System.Runtime.InteropServices;

namespace OpSync.Cli.Output;

/// <summary>The key <c>q</c>, which ends a live view.</summary>
internal static partial class QuitKey
{
    private const int StandardInput = 0;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>In a pipeline, the keys belong to the pager. A background job that reads the terminal is suspended.</summary>
    private static bool OwnsKeyboard => !Console.IsInputRedirected && !Console.IsOutputRedirected
        && (OperatingSystem.IsWindows() || GetForegroundGroup(StandardInput) == GetProcessGroup());

    /// <summary>Returns true as soon as the key is pressed, or false after the timeout.</summary>
    public static async Task<bool> WaitAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        for (TimeSpan waited = TimeSpan.Zero; waited < timeout; waited += PollInterval)
        {
            while (OwnsKeyboard && Console.KeyAvailable)
            {
                if (Console.ReadKey(intercept: true).Key == ConsoleKey.Q) return true;
            }

            await Task.Delay(PollInterval, cancellationToken);
        }

        return false;
    }

    [LibraryImport("libc", EntryPoint = "tcgetpgrp")]
    private static partial int GetForegroundGroup(int descriptor);

    [LibraryImport("libc", EntryPoint = "getpgrp")]
    private static partial int GetProcessGroup();
}
