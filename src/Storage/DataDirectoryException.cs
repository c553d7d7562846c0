namespace OpSync.Storage;

/// <summary>A data directory was rejected without being modified. The message explains the fix.</summary>
public sealed class DataDirectoryException(DataDirectoryReason reason, string message, Exception? inner = null)
    : IOException(message, inner)
{
    public DataDirectoryReason Reason { get; } = reason;
}
