using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Contracts;
using OpSync.Contracts.Monitoring;
using OpSync.Gateway.Tests.Kit;
using OpSync.Gateway.Views;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using OpSync.TestKit;
using Orleans.Metadata;
using Orleans.Serialization;
using Orleans.Serialization.TypeSystem;
using Xunit;

namespace OpSync.Gateway.Tests;

/// <summary>What the health route reports to the health monitor.</summary>
public sealed class ProbeRecorderTests
{
    [Fact]
    public void Reports_wait_until_the_last_silo_without_the_interface_has_left()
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
        List<ProbeReport> reports = [];
        IProbeMonitorGrain monitor = StubProxy.Of<IProbeMonitorGrain>((_, arguments) =>
        {
            reports.Add((ProbeReport)arguments[0]!);
            return Task.CompletedTask;
        });
        FakeTime time = new();
        ProbeReporter reporter = new(StubProxy.Of<IGrainFactory>((_, _) => monitor), time, cluster);

        reporter.OnAuthorized("n", "token", isFound: true);
        Assert.Empty(reports);

        silos = silos.Remove(oldSilo);
        time.Advance(TimeSpan.FromSeconds(10));
        reporter.OnAuthorized("n", "token", isFound: true);
        Assert.Single(Assert.Single(reports).AcceptedTokens);
    }

    [Fact]
    public async Task Unknown_node_and_revoked_token_are_reported_with_the_fingerprint_that_was_accepted()
    {
        ConcurrentQueue<ProbeReport> reports = new();
        IProbeMonitorGrain monitor = StubProxy.Of<IProbeMonitorGrain>((_, arguments) =>
        {
            reports.Enqueue((ProbeReport)arguments[0]!);
            return Task.CompletedTask;
        });
        ShiftedTime time = new(PatientTime.ForAllWaits);
        await using TestGateway gateway = await TestGateway.OpenAsync(
            grains: inner => StubProxy.Over(inner, (m, _) => m.ReturnType == typeof(IProbeMonitorGrain) ? monitor : null),
            time: time);
        using HttpClient sidecar = gateway.NewClient(TestGateway.Reader);

        ProbeReport accepted = await RequestAsync();
        var settings = gateway.Services.GetRequiredService<ReloadableOptions<GatewaySettings>>();
        settings.Publish(settings.CurrentValue with { Tokens = [settings.CurrentValue.Tokens[0]] });
        time.Skip(TimeSpan.FromSeconds(10));
        ProbeReport rejected = await RequestAsync();

        Assert.Equal("gone", Assert.Single(accepted.UnknownNodes));
        Assert.Equal(new RejectedProbe("gone", Assert.Single(accepted.AcceptedTokens)), Assert.Single(rejected.Rejected));
        Assert.Empty(rejected.UnknownNodes);

        async Task<ProbeReport> RequestAsync()
        {
            reports.Clear();

            // The reload may abort the previous connection, so none is reused.
            sidecar.DefaultRequestHeaders.ConnectionClose = true;
            (await sidecar.GetAsync("/v1/nodes/gone/health", TestContext.Current.CancellationToken)).Dispose();
            await TestTime.UntilAsync(() => Task.FromResult(reports.Count), static count => count > 0);
            return reports.Single();
        }
    }
}
