using OpSync.Contracts.Ranges;
using OpSync.Hosting;

namespace OpSync.Cli.Output;

internal static class ExitCode
{
    public const int Done = 0;

    /// <summary>The command failed, or the anchor did not match.</summary>
    public const int Failed = 1;

    /// <summary>The command line is wrong; nothing was written.</summary>
    public const int Usage = 2;

    /// <summary>Incomplete at the deadline, or permanently stalled.</summary>
    public const int Incomplete = 3;

    /// <summary>
    /// Returns the exit code for a range's status. A complete range still fails if the store holds conflicting blocks of equal or
    /// higher trust.
    /// </summary>
    public static int Of(RangeReport range) => range switch
    {
        { IsProven: true } or { IsPruned: true } => Done,
        { State: RangeState.Complete or RangeState.AnchorMismatch or RangeState.DoesNotAttach } => Failed,
        _ => Incomplete,
    };

    public static int Of(Exception e) => e switch
    {
        UsageException or RemoteException { IsUsage: true } => Usage,
        DeadlineException => Incomplete,
        _ => Failed,
    };

    /// <summary>
    /// True for an unexpected exception, which is printed with its stack trace. Errors that the user can fix print only their
    /// message.
    /// </summary>
    public static bool IsFault(Exception e) =>
        e is not (UsageException or CommandFailedException or DeadlineException or IOException or UnauthorizedAccessException
            or System.Net.Sockets.SocketException or TimeoutException or HttpRequestException or RemoteException
            or PlatformNotSupportedException);
}

/// <summary>The timeout given on the command line expired. The exit code is 3.</summary>
internal sealed class DeadlineException(string message) : Exception(message);
