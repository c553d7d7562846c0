namespace OpSync.Contracts;

/// <summary>A silo cannot serve a call, because it lacks the chain or has not started. A retry may reach one that can.</summary>
public sealed class SiloNotReadyException(string message) : InvalidOperationException(message);
