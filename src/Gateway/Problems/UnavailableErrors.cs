using System.Data.Common;

namespace OpSync.Gateway.Problems;

/// <summary>Identifies transient grain call failures caused by an unavailable silo or store.</summary>
internal static class UnavailableErrors
{
    /// <summary>True for timeouts, Orleans' own exceptions, and those of disks and databases.</summary>
    public static bool Is(Exception e) => e is TimeoutException or OrleansException or IOException or DbException;
}
