using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Cli.Configuration;
using OpSync.Cli.Local;
using OpSync.Cluster.Kit;
using OpSync.Contracts.Watching;
using OpSync.Grains.Tests.Kit;
using OpSync.Silo.Watching;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd;

/// <summary>Certificates of a cluster's members: what is wrong with a file is said with its name.</summary>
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
    public void File_that_cannot_be_used_is_named_with_what_is_wrong(
        string certificate, string key, string authority, string? expected)
    {
        _certificates.Renew(_temp["old"], validFor: TimeSpan.FromMinutes(-1));
        SettingValues values = new();
        values.AddText("chains[0].network", "op-mainnet", "test");
        values.AddText("postgres", "Host=db", "test");
        values.AddText("cluster.address", "10.0.0.1", "test");
        values.AddText("cluster.tls.certificate", _temp[certificate], "test");
        values.AddText("cluster.tls.key", _temp[key], "test");
        if (authority.Length > 0) values.AddText("cluster.tls.ca", _temp[authority], "test");

        UpPlan? plan = new UpPlanner(values, Role.Silo).Make();

        Assert.Empty(values.Warnings);
        if (expected is null) Assert.NotNull(plan!.ClusterTls);
        else Assert.Contains(expected, Assert.Single(values.Problems).ToString(), StringComparison.Ordinal);
    }

    /// <summary>It lived for an hour and has 5 minutes left. One of a year would be named 30 days before.</summary>
    [Theory]
    [InlineData(5, true)]
    [InlineData(600, false)]
    public async Task Certificate_of_a_member_that_runs_out_is_told_to_the_service(int minutes, bool isTold)
    {
        _certificates.Renew(_temp["own"], validFor: TimeSpan.FromMinutes(minutes));
        TlsFiles files = new(_temp["own/tls.crt"], _temp["own/tls.key"], _temp["own/ca.crt"]);
        Assert.True(ClusterTls.TryOpen(files, out ClusterTls? tls, out _));
        TaskCompletionSource<EndingCertificate[]> told = new(TaskCreationOptions.RunContinuationsAsynchronously);
        IWatchGrain grain = StandIn.Of<IWatchGrain>((_, args) =>
        {
            told.TrySetResult((EndingCertificate[])args[0]!);
            return Task.CompletedTask;
        });

        // That of a server runs out in any case, so each look tells something.
        FakeTime time = new(TimeProvider.System.GetUtcNow());
        CertificateBook book = new(time);
        book.Note("server", _certificates.Renew(_temp["server"], validFor: TimeSpan.FromMinutes(1)));
        using CertificateWatch watch = new(
            tls, book, StandIn.Of<IGrainFactory>((_, _) => grain), time, NullLogger<CertificateWatch>.Instance);
        await watch.StartAsync(TestContext.Current.CancellationToken);
        EndingCertificate[] ending = await told.Task.WaitAsync(TestTime.Max, TestContext.Current.CancellationToken);
        await watch.StopAsync(TestContext.Current.CancellationToken);
        Assert.Equal(isTold, ending.Any(static e => e.Whose.Contains("cluster.tls.certificate", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("127.0.0.1", 0)]
    [InlineData("10.0.0.1", 1)]
    public void Silo_that_others_can_reach_without_TLS_says_so(string address, int warnings)
    {
        SettingValues values = new();
        values.AddText("chains[0].network", "op-mainnet", "test");
        values.AddText("postgres", "Host=db", "test");
        values.AddText("cluster.address", address, "test");

        Assert.NotNull(new UpPlanner(values, Role.Silo).Make());

        Assert.Equal(
            warnings, values.Warnings.Count(static w => w.Text.Contains("ports 11111 and 30000", StringComparison.Ordinal)));
    }
}
