namespace OpSync.Storage.Payloads;

/// <summary>
/// A payload is not at the location that the index just returned. Retry the lookup; if the payload stays missing, the store is
/// corrupt.
/// </summary>
internal sealed class PayloadGoneException(string message, Exception? inner = null) : IOException(message, inner);
