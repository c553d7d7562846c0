using System.Collections.Immutable;
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Contracts;
using OpSync.Contracts.Monitoring;
using OpSync.SimulationKit;
using Orleans.Metadata;
using Orleans.Serialization;
using Orleans.Serialization.TypeSystem;
using Xunit;

namespace OpSync.Gateway.Tests;

public sealed class ClusterInterfacesTests
{
    [Fact]
    public void Interface_is_available_once_the_last_silo_without_it_has_left()
    {
        using ServiceProvider services = new ServiceCollection().AddSerializer().BuildServiceProvider();
        GrainInterfaceTypeResolver resolver = new([], services.GetRequiredService<TypeConverter>());
        GrainManifest old = new([], []);
        GrainInterfaceProperties properties = new(ImmutableDictionary.Create<string, string>(StringComparer.Ordinal));
        GrainManifest current = new(
            [], old.Interfaces.Add(resolver.GetGrainInterfaceType(typeof(IProbeMonitorGrain)), properties));
        SiloAddress oldSilo = SiloAddress.New(IPAddress.Loopback, 1, 1);
        var silos = ImmutableDictionary<SiloAddress, GrainManifest>.Empty
            .Add(oldSilo, old).Add(SiloAddress.New(IPAddress.Loopback, 2, 1), current);
        ClusterInterfaces cluster = new(
            StubProxy.Of<IClusterManifestProvider>((_, _) => new ClusterManifest(default, silos)), resolver);
        Assert.False(cluster.IsOnAllSilos<IProbeMonitorGrain>());

        silos = silos.Remove(oldSilo);
        Assert.True(cluster.IsOnAllSilos<IProbeMonitorGrain>());
    }
}
