namespace OpSync.Bench.Processes;

/// <summary>Selects the program that drives the clients, and their configuration. The usage text describes each mode.</summary>
internal enum Mode
{
    Plain,
    Verifying,
    Sole,
    Default,
    Failover,
}
