namespace OpSync.Bench.Processes.ManyChains;

/// <summary>The size of a run with many chains. Each has blocks of 30 to 100 kB, a trusted source and three clients.</summary>
/// <param name="Seconds">Duration of the measurement.</param>
/// <param name="ContainerMib">Memory of the container whose limits the runtime applies to each silo; 0 for none.</param>
internal sealed record ChainsLoad(int Chains, int BlockSeconds, int Seconds, int ContainerMib);
