using System.Data.Common;

namespace OpSync.Contracts;

/// <summary>Distinguishes failures of a silo, a store or the network from bugs, for silos and gateways.</summary>
public static class TransientErrors
{
    /// <summary>
    /// If a call expires while it waits for its grain's placement, as in a database outage, Orleans cancels all calls that wait
    /// with it, including new ones. Only this message distinguishes that from the caller's own cancellation.
    /// </summary>
    public const string PlacementExpired = "Message expired before placement could complete";

    /// <summary>
    /// The messages of a silo that lacks a chain, has not started, or is older than a stored document. They have no exception
    /// type, because silos of the previous release neither throw nor catch one.
    /// </summary>
    private static readonly string[] SiloMessages =
        ["This silo has no store for chain", "The silo's swarm has not started", "Run a newer version of OpSync"];

    /// <summary>True for timeouts, exceptions of Orleans, disks and databases, and a silo that cannot serve a call.</summary>
    /// <remarks>During an upgrade, an old silo cannot even forward a new call, and fails to load its type.</remarks>
    public static bool IsTransient(Exception e) => e switch
    {
        TimeoutException or OrleansException or IOException or DbException or TypeLoadException => true,
        ObjectDisposedException => true,   // the silo is stopping
        OperationCanceledException => e.Message.StartsWith(PlacementExpired, StringComparison.Ordinal),
        InvalidOperationException => IsFromOrleans(e) || SiloMessages.Any(m => e.Message.Contains(m, StringComparison.Ordinal)),
        _ => false,
    };

    /// <summary>True if the caller canceled a grain call. False if Orleans did, which is a failure of that call.</summary>
    public static bool IsCancellation(Exception e) => e is OperationCanceledException && !IsTransient(e);

    /// <summary>True if all silos are older than the called interface. Orleans has no exception type for this.</summary>
    public static bool IsVersionMismatch(Exception e) =>
        e.GetBaseException().Message.Contains("No active nodes are compatible", StringComparison.Ordinal);

    /// <summary>
    /// Orleans throws an invalid operation for an ended activation or a stopping directory. Only the stack trace shows that
    /// origin, because the exception's source is lost between silos.
    /// </summary>
    private static bool IsFromOrleans(Exception e) => e.StackTrace.AsSpan().TrimStart().StartsWith("at Orleans.");
}
