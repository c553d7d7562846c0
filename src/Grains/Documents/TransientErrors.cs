using System.Data.Common;

namespace OpSync.Grains.Documents;

/// <summary>Distinguishes transient failures of a silo, a store or the network from bugs.</summary>
public static class TransientErrors
{
    /// <summary>
    /// True for timeouts, Orleans exceptions, and disk and database exceptions. Also true for an invalid operation, which Orleans
    /// throws for an ended activation and a silo throws for a chain that it does not serve.
    /// </summary>
    public static bool IsTransient(Exception e) =>
        e is TimeoutException or OrleansException or IOException or DbException or InvalidOperationException;
}
