namespace OpSync.Sync.Storing;

/// <summary>The store's disk is full. The writer keeps its blocks and retries; the message explains what to free.</summary>
public sealed class StoreFullException(string message, Exception? inner = null) : IOException(message, inner);
