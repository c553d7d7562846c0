using System.Data.Common;

namespace OpSync.Grains.Documents;

/// <summary>Tells what fails while a silo, a store or a network is away from what is a fault of the program.</summary>
public static class TransientErrors
{
    /// <summary>True for timeouts, for Orleans' own exceptions, and for those of disks and databases. Also for an invalid
    /// operation: Orleans throws one where an activation has ended, and so does a silo that does not serve a chain.</summary>
    public static bool IsTransient(Exception e) =>
        e is TimeoutException or OrleansException or IOException or DbException or InvalidOperationException;
}
