using OpSync.Contracts.Ranges;
using OpSync.Hosting;

namespace OpSync.Cli.Output;

internal static class ExitCode
{
    public const int Done = 0;

    /// <summary>Failed, or the anchor is contradicted.</summary>
    public const int Failed = 1;

    /// <summary>The command line is wrong; nothing was written.</summary>
    public const int Usage = 2;

    /// <summary>Incomplete at the deadline, or stalled for good.</summary>
    public const int Incomplete = 3;

    /// <summary>What follows from how a range stands. One may have come whole while the store keeps other blocks of equal or
    /// higher trust.</summary>
    public static int Of(RangeReport range) =>
        range.IsProven ? Done
        : range.State is RangeState.Complete or RangeState.AnchorMismatch or RangeState.DoesNotAttach ? Failed
        : Incomplete;

    public static int Of(Exception e) => e switch
    {
        UsageException or RemoteException { IsUsage: true } => Usage,
        DeadlineException => Incomplete,
        _ => Failed,
    };

    /// <summary>True for a fault of the program, which also says where. What people can do something about says so in its
    /// message.</summary>
    public static bool IsFault(Exception e) =>
        e is not (UsageException or DeadlineException or IOException or UnauthorizedAccessException
            or System.Net.Sockets.SocketException or TimeoutException or HttpRequestException or RemoteException);
}

/// <summary>The time that the command line gives is over: exit code 3.</summary>
internal sealed class DeadlineException(string message) : Exception(message);
