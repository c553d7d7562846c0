using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Npgsql;
using OpSync.Cluster.Kit;
using OpSync.Codec.OpStack;
using OpSync.ProcessKit;
using OpSync.Storage.Postgres;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cluster;

/// <summary>A cluster without <c>cluster.tls</c>, whose members authenticate each other with the key in their database.</summary>
[Long]
public sealed class MemberKeyTests(ClusterFixture fixture) : IAsyncLifetime
{
    private readonly TempDirectory _temp = new();
    private readonly int _siloPort = FreePort.Find();
    private readonly int _gatewayPort = FreePort.Find();
    private readonly HttpClient _http = new() { BaseAddress = new Uri($"http://127.0.0.1:{FreePort.Find()}") };
    private string _database = "";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string[] Common => ["--rollup", _temp["rollup.json"], "--postgres", _database];

    private string[] SiloOptions =>
    [
        .. Common, "--data-dir", _temp["silo"], "--p2p-listen", "none", "--health-listen", $"127.0.0.1:{FreePort.Find()}",
        "--cluster-address", "127.0.0.1", "--cluster-silo-port", $"{_siloPort}", "--cluster-gateway-port", $"{_gatewayPort}",
    ];

    public async ValueTask InitializeAsync()
    {
        _database = await fixture.Postgres.CreateDatabaseAsync();
        await File.WriteAllBytesAsync(_temp["rollup.json"], RollupConfig.Write(new SampleBlocks(1).Spec), Token);
    }

    public ValueTask DisposeAsync()
    {
        _http.Dispose();
        _temp.Dispose();
        return ValueTask.CompletedTask;
    }

    [Fact]
    public async Task New_cluster_rejects_callers_without_its_key_also_during_a_database_outage()
    {
        await using Member gateway = CreateGateway();
        await using Member silo = new(["silo", .. SiloOptions]);
        Task starting = gateway.StartAsync();
        await UntilLoggedAsync(gateway, "no schema yet");
        await silo.StartAsync();
        await starting;
        await UntilReadyAsync();

        string other = await fixture.Postgres.CreateDatabaseAsync();
        await PostgresDatabase.MigrateAsync(new PostgresOptions { ConnectionString = other }, Token);
        using X509Certificate2 foreign = await ReadCertificateAsync(other);
        using X509Certificate2 own = await ReadCertificateAsync(_database);
        await fixture.Postgres.StopAsync();
        try
        {
            await AssertPortsUseAsync(own);
            foreach (int port in (int[])[_siloPort, _gatewayPort])
            {
                await TlsTests.RefusesAsync(port, null);
                await TlsTests.RefusesAsync(port, SslStreamCertificateContext.Create(foreign, null, offline: true));
            }
        }
        finally
        {
            await fixture.Postgres.StartAgainAsync();
        }

        await UntilReadyAsync();
    }

    /// <summary>Orleans' own keepalive starts after 90 s. The kernel lists timers in hundredths of a second.</summary>
    [Fact]
    public async Task Both_ends_of_a_connection_between_members_check_its_liveness_within_seconds()
    {
        const string established = "01", keepaliveTimer = "02:";
        await using Member silo = new(["silo", .. SiloOptions]);
        await using Member gateway = CreateGateway();
        await silo.StartAsync();
        await gateway.StartAsync();
        await UntilReadyAsync();

        string port = $":{_gatewayPort:X4}";
        string[] timers = await TestTime.UntilAsync(
            async () => (await File.ReadAllLinesAsync("/proc/net/tcp", Token))
                .Select(static line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
                .Where(row => row[3] == established && row[1..3].Any(end => end.EndsWith(port, StringComparison.Ordinal)))
                .Select(static row => row[5]).ToArray(),
            static all => all.Length >= 2 && all.All(static t => t.StartsWith(keepaliveTimer, StringComparison.Ordinal)));

        Assert.All(timers, static t => Assert.InRange(Convert.ToInt32(t[3..], 16), 0, TcpLiveness.KeepaliveIdleSeconds * 100));
    }

    [Fact]
    public async Task Cluster_of_version_0_6_gets_a_key_from_the_command_once_all_members_have_stopped()
    {
        ReleasedProgram release = await ReleasedProgram.GetAsync(ReleasedProgram.BeforeMemberKey);
        await using Member silo = new(["silo", .. SiloOptions], release.Launcher(_temp["upgraded"]));
        await using Member gateway = CreateGateway();
        await silo.StartAsync();
        await gateway.StartAsync();
        await UntilReadyAsync();
        Assert.Equal((true, true), await IsKeyAdvisedAsync());

        Assert.Contains("these silos are running", (await NewKeyAsync()).ExpectExit(1).Error, StringComparison.Ordinal);
        await silo.StopAsync();
        Assert.Contains("a gateway", (await NewKeyAsync()).ExpectExit(1).Error, StringComparison.Ordinal);
        await gateway.StopAsync();
        await TestTime.UntilAsync(NewKeyAsync, static result => result.ExitCode == 0);

        release.Leave(_temp["upgraded"]);
        await silo.StartAsync();
        await gateway.StartAsync();
        await UntilReadyAsync();
        using X509Certificate2 own = await ReadCertificateAsync(_database);
        await AssertPortsUseAsync(own);
        Assert.Equal((false, false), await IsKeyAdvisedAsync());

        // A member that ignores the key is told why it cannot join.
        Opsync.Result old = await Opsync.RunBehindAsync(
            release.Launcher(_temp["never"]), ["gateway", .. Common, "--http-listen", $"127.0.0.1:{FreePort.Find()}"]);
        Assert.Contains("require TLS", old.ExpectExit(1).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Gateway_that_missed_the_replacement_of_the_key_exits_with_the_reason()
    {
        PostgresOptions options = new() { ConnectionString = _database };
        await PostgresDatabase.MigrateAsync(options, Token);
        await using NpgsqlDataSource source = NpgsqlDataSource.Create(_database);
        await using NpgsqlCommand disconnect = source.CreateCommand("""
            SELECT count(pg_terminate_backend(pid)) FROM pg_locks
            WHERE locktype = 'advisory' AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
            """);
        Task<Opsync.Result> gateway = Opsync.RunApartAsync(["gateway", .. Common, "--http-listen", _http.BaseAddress!.Authority]);
        await TestTime.UntilAsync(() => disconnect.ExecuteScalarAsync(Token), static sessions => sessions is > 0L);

        await TestTime.UntilAsync(
            async () =>
            {
                await disconnect.ExecuteScalarAsync(Token);
                return await NewKeyAsync();
            },
            static result => result.ExitCode == 0);

        Assert.Contains("has a new member key", (await gateway).ExpectExit(1).Error, StringComparison.Ordinal);
    }

    private Member CreateGateway() => new(["gateway", .. Common, "--http-listen", _http.BaseAddress!.Authority]);

    private Task<Opsync.Result> NewKeyAsync() => Opsync.RunAsync("member-key", "new", "--postgres", _database);

    private async Task<(bool ByDoctor, bool ByUpgradeCheck)> IsKeyAdvisedAsync()
    {
        const string advice = "opsync member-key new";
        string config = _temp["opsync.json"];
        await File.WriteAllTextAsync(config, $$"""{"postgres": "{{_database}}", "chains": [{"rollup": "rollup.json"}]}""", Token);
        Opsync.Result doctor = await Opsync.RunAsync("doctor", "--config", config, "--role", "silo", "--json");
        Assert.Contains("PostgreSQL", doctor.Output, StringComparison.Ordinal);
        Opsync.Result upgrade = (await Opsync.RunAsync("upgrade-check", "--postgres", _database, "--json")).ExpectExit(0);
        return (doctor.Output.Contains(advice, StringComparison.Ordinal),
            upgrade.Output.Contains(advice, StringComparison.Ordinal));
    }

    private Task UntilReadyAsync() =>
        TestTime.UntilAsync(() => _http.GetAsync("/readyz", Token), static response => response.IsSuccessStatusCode);

    private async Task AssertPortsUseAsync(X509Certificate2 expected)
    {
        using Certificates caller = new(_temp["caller"]);
        Assert.Equal(expected.SerialNumber, await caller.ShownAtAsync(_siloPort));
        Assert.Equal(expected.SerialNumber, await caller.ShownAtAsync(_gatewayPort));
    }

    private static Task UntilLoggedAsync(Member member, string text) =>
        TestTime.UntilAsync(() => Task.FromResult(member.Said), log => log.Contains(text, StringComparison.Ordinal));

    private static async Task<X509Certificate2> ReadCertificateAsync(string database)
    {
        (_, MemberKey? key) = await PostgresMemberKey.ReadAsync(new PostgresOptions { ConnectionString = database }, Token);
        return Assert.IsType<MemberKey>(key).CreateCertificate();
    }
}
