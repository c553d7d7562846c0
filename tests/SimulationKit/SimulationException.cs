namespace OpSync.SimulationKit;

/// <summary>An invariant was violated in a simulation.</summary>
internal sealed class SimulationException(string message) : Exception(message);
