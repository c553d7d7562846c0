using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Contracts;
using OpSync.Contracts.Monitoring;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests.Security;

/// <summary>What the health route reports to the health monitor.</summary>
public sealed class ProbeRecorderTests
{
    [Fact]
    public async Task Unknown_node_and_revoked_token_are_reported_with_the_fingerprint_that_was_accepted()
    {
        ConcurrentQueue<ProbeReport> reports = new();
        IHealthMonitorGrain Record(IHealthMonitorGrain monitor) => StubProxy.Over(monitor, (_, arguments) =>
        {
            if (arguments is not [ProbeReport report]) return null;
            reports.Enqueue(report);
            return Task.CompletedTask;
        });
        ShiftedTime time = new(PatientTime.ForAllWaits);
        await using TestGateway gateway = await TestGateway.OpenAsync(
            grains: inner => StubProxy.Over(
                inner, (m, _) => m.ReturnType == typeof(IHealthMonitorGrain) ? Record(inner.GetHealthMonitor()) : null),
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
