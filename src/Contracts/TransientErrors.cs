using System.Data.Common;

namespace OpSync.Contracts;

/// <summary>Distinguishes failures of a silo, a store or the network from bugs, for silos and gateways.</summary>
public static class TransientErrors
{
    private const string NewerDocument = "Run a newer version of OpSync";

    /// <summary>
    /// The messages of a silo that lacks a chain or has not started. They have no exception type, because silos of the previous
    /// release neither throw nor catch one.
    /// </summary>
    private static readonly string[] SiloMessages = ["This silo has no store for chain", "The silo's swarm has not started"];

    /// <summary>True for timeouts, exceptions of Orleans, disks and databases, and a silo that cannot serve a call.</summary>
    /// <remarks>During an upgrade, an old silo cannot even forward a new call, and fails to load its type.</remarks>
    public static bool IsTransient(Exception e) => e switch
    {
        TimeoutException or OrleansException or IOException or DbException or TypeLoadException => true,
        ObjectDisposedException => true,   // the silo is stopping
        InvalidOperationException invalid =>
            IsSiloFailure(invalid) || e.Message.Contains(NewerDocument, StringComparison.Ordinal),
        _ => false,
    };

    /// <summary>True if all silos are older than the called interface. Orleans has no exception type for this.</summary>
    public static bool IsVersionMismatch(Exception e) =>
        e.GetBaseException().Message.Contains("No active nodes are compatible", StringComparison.Ordinal);

    /// <summary>Calls get these through <see cref="FailedCallFilter"/>, but a silo's own code can also get them.</summary>
    internal static bool IsSiloFailure(InvalidOperationException e) =>
        IsFromOrleans(e) || SiloMessages.Any(m => e.Message.Contains(m, StringComparison.Ordinal));

    /// <summary>
    /// Orleans throws an invalid operation for an ended activation or a stopping directory. Only the stack trace shows that
    /// origin, because the exception's source is lost between silos.
    /// </summary>
    private static bool IsFromOrleans(Exception e) => e.StackTrace.AsSpan().TrimStart().StartsWith("at Orleans.");
}
