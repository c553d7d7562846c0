using Microsoft.Extensions.DependencyInjection;
using OpSync.Grains;
using Orleans.Storage;

namespace OpSync.SiloKit;

/// <summary>Grain storage that can simulate read failures of the cluster's state.</summary>
internal sealed class WatchedCluster(IGrainStorage inner, Func<bool> isUnreadable) : IGrainStorage
{
    /// <summary>Wraps a silo's grain storage.</summary>
    public static void AddTo(IServiceCollection services, Func<bool> isUnreadable)
    {
        ServiceDescriptor known = services.Last(
            d => d.ServiceType == typeof(IGrainStorage) && GrainStorageNames.OpSync.Equals(d.ServiceKey));
        services.AddKeyedSingleton<IGrainStorage>(GrainStorageNames.OpSync, new WatchedCluster(
            (IGrainStorage)known.KeyedImplementationInstance!, isUnreadable));
    }

    public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        stateName == "cluster" && isUnreadable()
            ? throw new IOException("The record cannot be read.")
            : inner.ReadStateAsync(stateName, grainId, grainState);

    public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        inner.WriteStateAsync(stateName, grainId, grainState);

    public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        inner.ClearStateAsync(stateName, grainId, grainState);
}
