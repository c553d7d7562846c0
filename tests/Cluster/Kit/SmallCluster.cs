using OpSync.Codec.OpStack;
using OpSync.ProcessKit.Deployments;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cluster.Kit;

/// <summary>The arguments of one silo and its gateways, for a test that starts and stops each process itself.</summary>
internal sealed class SmallCluster : IDisposable
{
    private readonly HttpClient _http = new() { Timeout = TestTime.Max };

    private SmallCluster(string database) => Database = database;

    public TempDirectory Temp { get; } = new();

    public string Database { get; }

    public SampleBlocks Blocks { get; } = new(1);

    public int SiloPort { get; } = FreePort.Find();

    /// <summary>The silo's port for gateways.</summary>
    public int GatewayPort { get; } = FreePort.Find();

    /// <summary>Additional arguments for each member.</summary>
    public string[] More { get; set; } = [];

    public string[] Common => ["--rollup", Temp["rollup.json"], "--postgres", Database, .. More];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public static async Task<SmallCluster> CreateAsync(PostgresServer postgres)
    {
        SmallCluster cluster = new(await postgres.CreateDatabaseAsync());
        await File.WriteAllBytesAsync(cluster.Temp["rollup.json"], RollupConfig.Write(cluster.Blocks.Spec), Token);
        return cluster;
    }

    public static string FreeAddress() => $"127.0.0.1:{FreePort.Find()}";

    /// <summary>Returns the command of the silo <c>silo-0</c>.</summary>
    public string[] Silo() => Silo("silo-0", SiloPort, GatewayPort);

    /// <summary>Returns the command of a silo that can start beside <c>silo-0</c>.</summary>
    public string[] SecondSilo() => Silo("silo-1", FreePort.Find(), FreePort.Find());

    public string[] Gateway(string address) => ["gateway", .. Common, "--http-listen", address];

    public async Task<bool> IsReadyAsync(string gateway)
    {
        using HttpResponseMessage response = await _http.GetAsync($"http://{gateway}/readyz", Token);
        return response.IsSuccessStatusCode;
    }

    public Task UntilReadyAsync(string gateway) => TestTime.UntilAsync(() => IsReadyAsync(gateway), static isReady => isReady);

    /// <summary>Adds a node that has a JWT secret, and never responds.</summary>
    public Task AddNodeAsync(string gateway, string name)
    {
        string jwtSecret = new('a', 64);
        var node = new { name, engine = $"http://{FreeAddress()}", jwtSecret, chain = $"{Blocks.Spec.ChainId}" };
        return TestTime.UntilAsync(
            async () =>
            {
                using HttpResponseMessage added = await _http.PostAsJsonAsync($"http://{gateway}/v1/nodes", node, Token);
                return added.IsSuccessStatusCode;
            },
            static isAdded => isAdded);
    }

    /// <summary>Waits until the cluster has decrypted a node of <see cref="AddNodeAsync"/>.</summary>
    public Task UntilNodeIsReadAsync(string gateway, string name) => TestTime.UntilAsync(
        async () =>
        {
            using HttpResponseMessage response = await _http.GetAsync($"http://{gateway}/v1/nodes/{name}/settings", Token);
            return await response.Content.ReadAsStringAsync(Token);
        },
        static body => body.Contains("\"hasJwtSecret\":true", StringComparison.Ordinal));

    public void Dispose()
    {
        _http.Dispose();
        Temp.Dispose();
    }

    private string[] Silo(string name, int siloPort, int gatewayPort) =>
    [
        "silo", .. Common, "--data-dir", Temp[name], "--cluster-silo-name", name, "--p2p-listen", "none",
        "--health-listen", FreeAddress(), "--cluster-address", "127.0.0.1", "--cluster-silo-port", $"{siloPort}",
        "--cluster-gateway-port", $"{gatewayPort}",
    ];
}
