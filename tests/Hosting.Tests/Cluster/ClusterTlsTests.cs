using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Contracts.Monitoring;
using OpSync.Hosting.Cluster;
using OpSync.Hosting.Configuration;
using OpSync.Silo.Http;
using OpSync.SimulationKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Hosting.Tests.Cluster;

/// <summary>Cluster member certificates: errors include the file name and the problem.</summary>
public sealed class ClusterTlsTests : IDisposable
{
    private readonly TempDirectory _temp = new();
    private readonly Certificates _certificates, _others;

    public ClusterTlsTests() => (_certificates, _others) = (new Certificates(_temp["own"]), new Certificates(_temp["other"]));

    public void Dispose()
    {
        _certificates.Dispose();
        _others.Dispose();
        _temp.Dispose();
    }

    [Theory]
    [InlineData("own/tls.crt", "own/tls.key", "own/ca.crt", null)]
    [InlineData("own/tls.crt", "own/tls.key", "", "cluster.tls.ca: TLS between members needs all three")]
    [InlineData("none", "own/tls.key", "own/ca.crt", "none does not exist.")]
    [InlineData("own/tls.key", "own/tls.key", "own/ca.crt", "tls.key holds no certificate in PEM form")]
    [InlineData("own/tls.crt", "other/tls.key", "own/ca.crt", "tls.key does not hold the key of")]
    [InlineData("own/tls.crt", "own/tls.crt", "own/ca.crt", "tls.crt does not hold the key of")]
    [InlineData("own/tls.crt", "own/tls.key", "other/ca.crt", "tls.crt is not signed by a certificate in")]
    [InlineData("old/tls.crt", "old/tls.key", "own/ca.crt", "tls.crt expired at 2")]
    public void Unusable_TLS_file_is_reported_with_its_name_and_the_problem(
        string certificate, string key, string authority, string? expected)
    {
        _certificates.Renew(_temp["old"], validFor: TimeSpan.FromMinutes(-1));
        SettingValues values = new();
        values.AddText("chains[0].network", "op-mainnet", "test");
        values.AddText("postgres", "Host=db", "test");
        values.AddText("cluster.secret", ClusterSecrets.First, "test");
        values.AddText("cluster.address", "10.0.0.1", "test");
        values.AddText("cluster.tls.certificate", _temp[certificate], "test");
        values.AddText("cluster.tls.key", _temp[key], "test");
        if (authority.Length > 0) values.AddText("cluster.tls.ca", _temp[authority], "test");

        ServiceConfig? config = new ServiceConfigParser(values, Role.Silo).Parse();

        Assert.Empty(values.Warnings);
        if (expected is null) Assert.NotNull(config!.ClusterTls);
        else Assert.Contains(expected, Assert.Single(values.Problems).ToString(), StringComparison.Ordinal);
    }

    /// <summary>
    /// The certificate is 1 hour old and has 5 minutes left. A one-year certificate would be reported 30 days ahead.
    /// </summary>
    [Theory]
    [InlineData(5, true)]
    [InlineData(600, false)]
    public async Task Cluster_TLS_certificate_is_reported_to_the_health_monitor_only_when_about_to_expire(
        int minutes, bool isReported)
    {
        _certificates.Renew(_temp["own"], validFor: TimeSpan.FromMinutes(minutes));
        TlsFiles files = new(_temp["own/tls.crt"], _temp["own/tls.key"], _temp["own/ca.crt"]);
        Assert.True(ClusterTls.TryOpen(files, out ClusterTls? tls, out _));
        TaskCompletionSource<ExpiringCertificate[]> reported = new(TaskCreationOptions.RunContinuationsAsynchronously);
        IHealthMonitorGrain grain = StubProxy.Of<IHealthMonitorGrain>((_, args) =>
        {
            reported.TrySetResult((ExpiringCertificate[])args[0]!);
            return Task.CompletedTask;
        });

        // The server certificate is always about to expire, so every check sends a report.
        FakeTime time = new(TimeProvider.System.GetUtcNow());
        CertificateExpiryTracker tracker = new(time);
        tracker.Record("server", _certificates.Renew(_temp["server"], validFor: TimeSpan.FromMinutes(1)));
        using CertificateExpiryReporter watch = new(
            tls, tracker, StubProxy.Of<IGrainFactory>((_, _) => grain), time, NullLogger<CertificateExpiryReporter>.Instance);
        await watch.StartAsync(TestContext.Current.CancellationToken);
        ExpiringCertificate[] ending = await reported.Task.WaitAsync(TestTime.Max, TestContext.Current.CancellationToken);
        await watch.StopAsync(TestContext.Current.CancellationToken);
        Assert.Equal(isReported, ending.Any(static e => e.Subject.Contains("cluster.tls.certificate", StringComparison.Ordinal)));
    }
}
