using System.Data.Common;

namespace OpSync.Gateway.Problems;

/// <summary>Identifies transient grain call failures caused by an unavailable silo or store.</summary>
internal static class UnavailableErrors
{
    /// <summary>True for timeouts, Orleans' own exceptions, and those of disks and databases.</summary>
    /// <remarks>During an upgrade, an old silo cannot even forward a new call, and fails to load its type.</remarks>
    public static bool Is(Exception e) =>
        e is TimeoutException or OrleansException or IOException or DbException or TypeLoadException;

    /// <summary>True if all silos are older than the called interface. Orleans has no exception type for this.</summary>
    public static bool IsVersionMismatch(Exception e) =>
        e.GetBaseException().Message.Contains("No active nodes are compatible", StringComparison.Ordinal);
}
