using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using System.Threading.Channels;
using Microsoft.Extensions.Logging.Testing;
using OpSync.Contracts.Nodes;
using OpSync.Modules.Fleet.Discovery;
using OpSync.Modules.Health.Tracking;
using OpSync.Modules.Health.Rules;
using OpSync.Silo.Hosting;
using OpSync.Silo.Http;
using OpSync.SiloKit;
using OpSync.Sync.Chains;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Fleet.Discovery;

/// <summary>DNS discovery of nodes.</summary>
public sealed class DnsNodeDiscoveryTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Discovered_clients_are_driven_kept_on_DNS_errors_and_removed_once_down_and_unlisted()
    {
        Skip.UnlessLoopbackAliases();
        await using SiloWorld world = await SiloWorld.StartAsync(new WorldOptions
        {
            Following = new FollowOptions { Depth = FollowOptions.All },
        });
        await world.Store.AppendAsync(TestChain.Right.ItemsOf(1, 60, TrustRank.Signed), Token);
        int port = FreePort.Find();
        await using ScriptedEngine first = EngineAt("127.0.0.1"), second = EngineAt("127.0.0.2");
        NodeGroup group = new("replicas", new NodeSetup
        {
            ChainId = TestChain.Id,
            Kind = NodeKind.Engine,
            Url = $"http://replicas.example:{port}/",
            JwtSecret = first.JwtSecret,
            IsConfigured = true,
        });

        // Two silos run discovery concurrently.
        await using Name name = new(group, world.Grains), other = new(group, world.Grains);
        await ResolveToAsync(null);
        Assert.Equal(["replicas"], await world.Grains.GetNodeRegistry().List());   // a placeholder shows that no node is driven

        await ResolveToAsync("127.0.0.1");
        await UntilAtTipAsync(first);
        await ResolveToAsync("127.0.0.1", "127.0.0.2");
        await UntilAtTipAsync(second);
        for (int i = 0; i < 5; i++) await ResolveToAsync(null);
        Assert.Equal(["replicas-127.0.0.1", "replicas-127.0.0.2"], await world.Grains.GetNodeRegistry().List());

        second.IsUp = false;
        INodeGrain gone = world.Grains.GetNode("replicas-127.0.0.2");
        await SiloWorld.UntilAsync(
            async () => (await gone.GetReport())!.State == NodeState.Unreachable, "It is not reported unreachable.");
        for (int i = 0; i < 3; i++) await ResolveToAsync("127.0.0.1");
        Assert.Equal(["replicas-127.0.0.1"], await world.Grains.GetNodeRegistry().List());
        Assert.Null(await gone.GetReport());
        Assert.Empty(first.Model.Mistakes);

        ScriptedEngine EngineAt(string address) =>
            new(TestChain.Right.Spec, endPoint: new IPEndPoint(IPAddress.Parse(address), port));

        Task ResolveToAsync(params string[]? addresses) =>
            Task.WhenAll(name.ResolveToAsync(addresses), other.ResolveToAsync(addresses));

        Task UntilAtTipAsync(ScriptedEngine engine) => SiloWorld.UntilAsync(
            () => Task.FromResult(engine.Head == 60), () => $"{engine.Url} stays at {engine.Head}.");
    }

    [Fact]
    public async Task Node_added_by_command_under_a_name_of_the_group_is_neither_changed_nor_removed()
    {
        await using SiloWorld world = await SiloWorld.StartAsync(new WorldOptions());
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        NodeSetup added = new() { ChainId = TestChain.Id, Kind = NodeKind.Engine, Url = $"{engine.Url}" };
        NodeGroup group = new(
            "replicas", added with { Url = $"http://replicas.example:{engine.Url.Port}/", IsConfigured = true });
        string[] names = ["replicas", "replicas-127.0.0.1"];
        foreach (string node in names)
        {
            await world.Grains.GetNodeRegistry().Add(node);
            await world.Grains.GetNode(node).Configure(added);
        }

        await using Name name = new(group, world.Grains);
        await name.ResolveToAsync(null);
        await name.ResolveToAsync(["127.0.0.1"]);

        Assert.Equal(names, await world.Grains.GetNodeRegistry().List());
        foreach (string node in names) Assert.Equal(added, (await world.Grains.GetNode(node).GetOverrides())?.Setup);

        // Once a command has removed it, the name is free for discovery.
        await world.Grains.GetNode(names[1]).Remove();
        await world.Grains.GetNodeRegistry().Remove(names[1]);
        await name.ResolveToAsync(["127.0.0.1"]);
        Assert.True((await world.Grains.GetNode(names[1]).GetReport())!.IsConfigured);
    }

    [Fact]
    public async Task Client_gets_a_startup_grace_period_until_its_first_response()
    {
        await using SiloWorld world = await SiloWorld.StartAsync(new WorldOptions());
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        engine.IsUp = false;
        NodeGroup group = GroupAt(engine.Url.Port, "localhost");
        await using Name name = new(group, world.Grains);
        TimeSpan podStart = TimeSpan.FromSeconds(45);

        await name.ResolveToAsync(null);
        Assert.True(await GracePeriodAsync("replicas") > podStart);
        await name.ResolveToAsync(["127.0.0.1"]);
        Assert.True(await GracePeriodAsync("replicas-127.0.0.1") > podStart);

        engine.IsUp = true;
        await TestTime.UntilAsync(world.Grains.GetNode("replicas-127.0.0.1").GetReport, static r => r!.Head is not null);
        engine.IsUp = false;
        Assert.True(await GracePeriodAsync("replicas-127.0.0.1") < podStart);
        for (int i = 0; i < 3; i++) await name.ResolveToAsync([]);
        Assert.True(await GracePeriodAsync("replicas") < podStart);

        async Task<TimeSpan> GracePeriodAsync(string node)
        {
            NodeReport? report =
                await TestTime.UntilAsync(world.Grains.GetNode(node).GetReport, static r => r!.State == NodeState.Unreachable);
            HealthFinding found = NodeHealthRules.Evaluate(report!, isChainLate: false)!;
            return new MaintenanceTracker().Apply([found], [report!], fleet: null, TimeSpan.Zero)[0].GracePeriod;
        }
    }

    [Fact]
    public async Task Pod_name_replaces_the_address_name_and_follows_the_pod_to_a_new_address()
    {
        await using SiloWorld world = await SiloWorld.StartAsync(new WorldOptions());
        int port = FreePort.Find();
        await using Name name = new(GroupAt(port, "replicas.example") with { HasPodNames = true }, world.Grains);

        name.Pods["replicas-0.replicas.example"] = "127.0.0.1";
        await name.ResolveToAsync(["127.0.0.1", "127.0.0.2"]);
        Assert.Equal(["replicas-0", "replicas-127.0.0.2"], await world.Grains.GetNodeRegistry().List());

        name.Pods["replicas-0.replicas.example"] = "127.0.0.3";
        name.Pods["replicas-2.replicas.example"] = "127.0.0.2";
        await name.ResolveToAsync(["127.0.0.2", "127.0.0.3"]);
        Assert.Equal(["replicas-0", "replicas-2"], await world.Grains.GetNodeRegistry().List());
        Assert.Equal($"http://127.0.0.3:{port}", (await world.Grains.GetNode("replicas-0").GetReport())!.Address);

        name.Pods.Clear();   // the pods' records expire before the Service's
        await name.ResolveToAsync(["127.0.0.2", "127.0.0.3"]);
        Assert.Equal(["replicas-0", "replicas-2"], await world.Grains.GetNodeRegistry().List());
    }

    [Fact]
    public async Task Canary_keeps_its_driver_at_a_new_address_and_the_pod_that_gets_its_address_stays_observed()
    {
        await using SiloWorld world = await SiloWorld.StartAsync(new WorldOptions());
        NodeGroup group = GroupAt(FreePort.Find(), "replicas.example");
        group = group with
        {
            Setup = group.Setup.AsReadOnly(),
            HasPodNames = true,
            Canary = new NodeCanary(["replicas-0"], NodeSetup.SoleDriver),
        };
        await using Name name = new(group, world.Grains);

        name.Pods["replicas-0.replicas.example"] = "127.0.0.1";
        name.Pods["replicas-1.replicas.example"] = "127.0.0.2";
        await name.ResolveToAsync(["127.0.0.1", "127.0.0.2"]);
        Assert.Equal(["127.0.0.1 opsync", "127.0.0.2 observe"], await ListDriversAsync());

        name.Pods.Clear();
        name.Pods["replicas-1.replicas.example"] = "127.0.0.1";
        await name.ResolveToAsync(["127.0.0.1"]);
        Assert.Equal(["127.0.0.1 observe"], await ListDriversAsync());

        name.Pods["replicas-0.replicas.example"] = "127.0.0.3";
        await name.ResolveToAsync(["127.0.0.1", "127.0.0.3"]);
        Assert.Equal(["127.0.0.1 observe", "127.0.0.3 opsync"], await ListDriversAsync());

        async Task<string[]> ListDriversAsync()
        {
            string[] nodes = await world.Grains.GetNodeRegistry().List();
            var stored = await Task.WhenAll(nodes.Select(n => world.Grains.GetNode(n).GetOverrides()));
            return [.. stored.Select(static o => $"{new Uri(o!.Setup.Url).Host} {o.Setup.Driver}").Order(StringComparer.Ordinal)];
        }
    }

    [Theory]
    [InlineData("10.0.0.21", "replicas-10.0.0.21", "https://key@10.0.0.21:8551/path#name=replicas.example")]
    [InlineData("fd00::21", "replicas-fd00--21", "https://key@[fd00::21]:8551/path#name=replicas.example")]
    public void Discovered_node_name_contains_its_address(string address, string name, string url)
    {
        NodeGroup group = new("replicas", new NodeSetup
        {
            ChainId = 10,
            Kind = NodeKind.Engine,
            Url = "https://key@replicas.example:8551/path",
        });
        Assert.Equal(name, group.NameOf(IPAddress.Parse(address)));
        Assert.True(NodeGrainKey.IsValidName(name));
        Assert.Equal(IPAddress.Parse(address), group.AddressOf(name));
        Assert.Equal(url, group.SetupAt(name, IPAddress.Parse(address)).Url);
        Assert.All(["replicas-1", "replicas", "replicas-x", $"other-{address}"], n => Assert.Null(group.AddressOf(n)));
    }

    /// <summary>Certificates and API keys are tied to host names.</summary>
    [Theory]
    [InlineData("https")]
    [InlineData("wss")]
    public async Task TLS_connection_to_a_pinned_address_uses_the_original_host_name(string scheme)
    {
        using RSA key = RSA.Create(2_048);
        using X509Certificate2 certificate = new CertificateRequest(
            "CN=replicas.example", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1).CreateSelfSigned(
            DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch.AddYears(100));
        using TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        Uri name = new($"{scheme}://replicas.example:{((IPEndPoint)listener.LocalEndpoint).Port}/"), url = PinnedUrl.Pin(
            name, IPAddress.Loopback);
        using JsonRpcClient rpc = new(
            PatientTime.Instance, new ServerHeaders([(name, "X-Api-Key", "k1")]), new SocketsHttpHandler
            {
                SslOptions = new SslClientAuthenticationOptions { RemoteCertificateValidationCallback = (_, _, _, _) => true },
            });
        Task call = rpc.CallAsync(
            new SourceEndpoint(url, SourceKind.Execution, []), "eth_chainId", "[]", JsonValueKind.String, Token);

        string? asked = null;
        using (TcpClient client = await listener.AcceptTcpClientAsync(Token))
        await using (SslStream tls = new(client.GetStream()))
        {
            try
            {
                await tls.AuthenticateAsServerAsync(
                    (_, hello, _, _) =>
                    {
                        asked = hello.ServerName;
                        return ValueTask.FromResult(new SslServerAuthenticationOptions { ServerCertificate = certificate });
                    },
                    null, Token);
                using StreamReader reader = new(tls);
                List<string> lines = [];
                while (await reader.ReadLineAsync(Token) is { Length: > 0 } line) lines.Add(line);
                if (scheme == "https") Assert.Empty(new[] { $"Host: {name.Authority}", "X-Api-Key: k1" }.Except(lines));
            }
            catch (Exception e) when (e is IOException or System.Security.Authentication.AuthenticationException)
            {
                // The WebSocket client does not trust the certificate.
            }
        }

        Assert.Equal("replicas.example", asked);
        await call;
    }

    private static NodeGroup GroupAt(int port, string host) => new("replicas", new NodeSetup
    {
        ChainId = TestChain.Id,
        Kind = NodeKind.Engine,
        Url = $"http://{host}:{port}/",
        JwtSecret = new byte[32],
        IsConfigured = true,
    });

    /// <summary>A scripted DNS name, and a silo's node discovery that resolves it.</summary>
    private sealed class Name : IAsyncDisposable
    {
        private readonly FakeTime _time = new();
        private readonly Channel<string[]?> _answers = Channel.CreateBounded<string[]?>(1);
        private readonly DnsNodeDiscovery _finder;
        private readonly string _host;
        private int _asked;

        public Name(NodeGroup group, IGrainFactory grains)
        {
            _host = group.Host;
            _finder = new DnsNodeDiscovery(group, ResolveAsync, grains, _time, new FakeLogger<DnsNodeDiscovery>());
            _finder.StartAsync(Token);
        }

        /// <summary>The pods' own DNS records.</summary>
        public Dictionary<string, string> Pods { get; } = [];

        /// <summary>Supplies one DNS response and waits until it has been processed.</summary>
        /// <param name="addresses">Null if the name cannot be resolved.</param>
        public async Task ResolveToAsync(string[]? addresses)
        {
            await TestTime.UntilAsync(() => Task.FromResult(Volatile.Read(ref _asked)), static n => n > 0);
            int before = Volatile.Read(ref _asked);
            _time.Advance(TimeSpan.FromSeconds(3));   // advance during the lookup, so that the next one starts immediately
            _answers.Writer.TryWrite(addresses);
            await TestTime.UntilAsync(() => Task.FromResult(Volatile.Read(ref _asked)), n => n > before);
        }

        public async ValueTask DisposeAsync()
        {
            await _finder.StopAsync(CancellationToken.None);
            _finder.Dispose();
        }

        private async Task<IPAddress[]> ResolveAsync(string host, CancellationToken cancellationToken)
        {
            if (Pods.TryGetValue(host, out string? pod)) return [IPAddress.Parse(pod)];
            if (host != _host) throw new SocketException((int)SocketError.HostNotFound);
            Interlocked.Increment(ref _asked);
            string[]? addresses = await _answers.Reader.ReadAsync(cancellationToken);
            return addresses?.Select(IPAddress.Parse).ToArray() ?? throw new SocketException((int)SocketError.TryAgain);
        }
    }
}
