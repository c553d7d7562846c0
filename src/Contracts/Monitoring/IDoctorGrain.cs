using OpSync.Contracts.Nodes;
using Orleans.CodeGeneration;

namespace OpSync.Contracts.Monitoring;

/// <summary>Runs the checks of <c>opsync doctor</c> on a silo, which has the secrets and the routes to the nodes.</summary>
[Alias("opsync.IDoctorGrain"), Version(1)]
public interface IDoctorGrain : IGrainWithIntegerKey
{
    /// <summary>Runs the checks, or joins a run that is in progress.</summary>
    [Alias("check"), ResponseTimeout("00:00:55")]
    Task<CheckReport[]> Check();
}

/// <summary>Checks the configuration of this process.</summary>
public interface IServiceChecker
{
    /// <summary>Runs the checks. It ends within the timeout of <see cref="IDoctorGrain.Check"/>, and on shutdown.</summary>
    Task<CheckReport[]> RunAsync();

    /// <summary>Checks the resources of a cluster's gateway, which no silo can observe. Empty for other roles.</summary>
    CheckReport[] CheckGateway();

    /// <summary>Returns what the other instance of an HA pair needs for its checks.</summary>
    PairFingerprints GetFingerprints();
}
