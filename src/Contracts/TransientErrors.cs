using System.Data.Common;

namespace OpSync.Contracts;

/// <summary>Distinguishes failures of a silo, a store or the network from bugs, for silos and gateways.</summary>
public static class TransientErrors
{
    private const string NewerDocument = "Run a newer version of OpSync";

    /// <summary>True for timeouts, exceptions of Orleans, disks and databases, and a silo that cannot serve a call.</summary>
    /// <remarks>During a rolling upgrade, a member fails to load a type that only the other release has.</remarks>
    public static bool IsTransient(Exception e) => e switch
    {
        TimeoutException or OrleansException or IOException or DbException or TypeLoadException => true,
        ObjectDisposedException => true,   // the silo is stopping
        InvalidOperationException invalid =>
            IsSiloFailure(invalid) || e.Message.Contains(NewerDocument, StringComparison.Ordinal),
        _ => false,
    };

    /// <summary>Calls get these through <see cref="FailedCallFilter"/>, but a silo's own code can also get them.</summary>
    internal static bool IsSiloFailure(InvalidOperationException e) => e is SiloNotReadyException || IsFromOrleans(e);

    /// <summary>
    /// Orleans throws an invalid operation for an ended activation or a stopping directory. Only the stack trace shows that
    /// origin, because the exception's source is lost between silos.
    /// </summary>
    private static bool IsFromOrleans(Exception e) => e.StackTrace.AsSpan().TrimStart().StartsWith("at Orleans.");
}
