namespace OpSync.Storage;

/// <summary>The database is unreachable or unresponsive. No acknowledged data is lost; the caller should retry.</summary>
public sealed class StoreUnavailableException(string message, Exception? inner = null) : IOException(message, inner);
