namespace OpSync.Hosting;

/// <summary>A flag or setting is invalid: exit code 2, and nothing was written.</summary>
internal sealed class UsageException(string message) : Exception(message);
