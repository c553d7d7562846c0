using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OpSync.Codec.Json;
using OpSync.Gateway.Hosting;
using OpSync.Gateway.Payloads;
using OpSync.Gateway.Rpc;
using OpSync.Gateway.Security;
using OpSync.Gateway.Telemetry;
using OpSync.Hosting.Stores;
using OpSync.SiloKit;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests.Kit;

/// <summary>A gateway on its own port, backed by a silo with scripted peers.</summary>
internal sealed class TestGateway : IAsyncDisposable
{
    public const string ChainName = "samples";

    /// <summary>Labels of the chain's metrics.</summary>
    public static readonly string ChainLabels = $"{{chain=\"{ChainName}\",chain_id=\"{TestChain.Id}\"}}";

    private readonly WebApplication _app;
    private readonly UnexpectedErrorLog _mistakes;
    private readonly SiloWorld? _ownWorld;

    private TestGateway(SiloWorld? ownWorld, WebApplication app, UnexpectedErrorLog mistakes)
    {
        _ownWorld = ownWorld;
        IsShared = ownWorld is null;
        _app = app;
        _mistakes = mistakes;
        Address = new Uri(app.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses.First());
        Client = NewClient(Admin);
    }

    public SiloWorld World => _ownWorld ?? throw new InvalidOperationException("The silo is shared: start one of your own.");

    public Uri Address { get; }

    /// <summary>A client with all scopes.</summary>
    public HttpClient Client { get; }

    /// <summary>Token with all scopes. The next two have all scopes except admin, and only the read scope.</summary>
    public static (string Token, byte[] Hash) Admin { get; } = TokenRegistry.Create();

    public static (string Token, byte[] Hash) Syncer { get; } = TokenRegistry.Create();

    public static (string Token, byte[] Hash) Reader { get; } = TokenRegistry.Create();

    /// <summary>Token with only the scope stream.</summary>
    public static (string Token, byte[] Hash) Streamer { get; } = TokenRegistry.Create();

    public static JwtSecret JwtSecret { get; } = new([.. Enumerable.Range(1, 32).Select(n => (byte)n)]);

    public IServiceProvider Services => _app.Services;

    /// <summary>Whether other tests use the gateway or its silo, in which case mutating requests fail the test.</summary>
    public bool IsShared { get; set; }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>
    /// Starts a gateway with tokens of every kind, or without any if <paramref name="tokens"/> is false. The gateway calls grains
    /// through <paramref name="grains"/>, and serves <paramref name="others"/> in addition to the silo's chain. Its
    /// timeouts are extended, so a test that needs one to expire passes the gateway's clock as <paramref name="time"/>.
    /// </summary>
    /// <remarks>
    /// A metrics collector takes megabytes and records the measurements of every concurrent test. Unless
    /// <paramref name="collectsMetrics"/> is true, it exists only during a scrape, which therefore shows no earlier events.
    /// A silo costs more to start than a gateway, so a test that changes nothing in it sets <paramref name="sharesSilo"/>.
    /// </remarks>
    public static async Task<TestGateway> OpenAsync(
        GatewayLimits? limits = null, bool tokens = true, bool openRead = false, bool collectsMetrics = false,
        WorldOptions? world = null, RpcLimits? rpc = null, string[]? hosts = null, string[]? cors = null,
        Func<IGrainFactory, IGrainFactory>? grains = null, GatewayChain[]? others = null, TimeProvider? time = null,
        Func<IGrainFactory, IPayloadReader>? payloads = null, Action<IServiceCollection>? services = null,
        bool sharesSilo = false)
    {
        Assert.False(sharesSilo && world is not null, "The shared silo has the default options.");
        SiloWorld silo = await (sharesSilo ? SharedTestGateway.GetSiloAsync() : SiloWorld.StartAsync(world));
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        UnexpectedErrorLog mistakes = new();
        builder.Logging.AddProvider(mistakes);
        IGrainFactory lasting = silo.Silos.LastingGrains;
        builder.Services.AddSingleton(grains?.Invoke(lasting) ?? lasting);
        builder.Services.AddSingleton(time ?? PatientTime.ForAllWaits);

        // As in the program, payloads come from the store, unless the test replaces the grains.
        if (payloads is not null)
        {
            builder.Services.AddSingleton(payloads(lasting));
        }
        else if (grains is null && others is null)
        {
            builder.Services.AddSingleton<IPayloadReader>(
                new StorePayloadReader((_, _) => ValueTask.FromResult<IBlockStore?>(silo.Store)));
        }

        builder.AddOpSyncGateway(new GatewaySettings
        {
            Chains = [new GatewayChain(ChainName, TestChain.Right.Spec), .. others ?? []],
            Listen = [new IPEndPoint(IPAddress.Loopback, 0)],
            Tokens = tokens
                ?
                [
                    new GatewayToken("admin", Admin.Hash, GatewayScopes.All),
                    new GatewayToken("syncer", Syncer.Hash, GatewayScopes.Read | GatewayScopes.Sync),
                    new GatewayToken("reader", Reader.Hash, GatewayScopes.Read),
                    new GatewayToken("streamer", Streamer.Hash, GatewayScopes.Stream),
                ]
                : [],
            JwtSecret = tokens ? JwtSecret : null,
            OpenRead = openRead,
            Hosts = hosts ?? [],
            CorsOrigins = cors ?? [],
            // On a fast machine, tests would exceed the default rate for callers without a token.
            Limits = PatientLimits.Of(limits ?? new GatewayLimits { AnonymousRate = new GatewayLimits().TokenRate }),
            RpcLimits = PatientLimits.Of(rpc ?? new RpcLimits()),
        });
        if (time != TimeProvider.System)
            builder.WebHost.ConfigureKestrel(static kestrel => kestrel.Limits.MinRequestBodyDataRate = null);
        if (!collectsMetrics) builder.Services.AddScoped<PrometheusScrape>();
        services?.Invoke(builder.Services);
        WebApplication app = builder.Build().UseOpSyncGateway();
        if (collectsMetrics) _ = app.Services.GetRequiredService<PrometheusScrape>();
        await app.StartAsync(Token);
        return new TestGateway(sharesSilo ? null : silo, app, mistakes);
    }

    public HttpClient NewClient((string Token, byte[] Hash)? token = null)
    {
        SharedRule rule = new(this) { InnerHandler = new SocketsHttpHandler { MaxConnectionsPerServer = 4_096 } };
        HttpClient client = new(rule) { BaseAddress = Address, Timeout = TestTime.Max };
        if (token is { } given) client.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", given.Token);
        return client;
    }

    public async Task<JsonNode> GetAsync(string path, HttpStatusCode expected = HttpStatusCode.OK) =>
        await ReadAsync(await Client.GetAsync(path, Token), expected);

    public Task<JsonNode> PostAsync(
        string path, string json, HttpStatusCode expected, params (string Name, string Value)[] headers) =>
        SendAsync(HttpMethod.Post, path, json, expected, headers);

    public async Task<JsonNode> SendAsync(
        HttpMethod method, string path, string? json, HttpStatusCode expected, params (string Name, string Value)[] headers)
    {
        using HttpRequestMessage request = new(method, path);
        if (json is not null) request.Content = new StringContent(json, Encoding.UTF8, "application/json");
        foreach ((string name, string value) in headers) request.Headers.Add(name, value);
        return await ReadAsync(await Client.SendAsync(request, Token), expected);
    }

    /// <summary>Posts a range anchored at its last block, asserts that it is accepted, and returns its ID.</summary>
    public async Task<string> PostRangeAsync(ulong first, ulong last) =>
        (string)(await PostAsync("/v1/ranges", RangeBody(first, last), HttpStatusCode.Accepted))["id"]!;

    public static string RangeBody(ulong first, ulong last) =>
        $$$"""{"chain":"{{{ChainName}}}","first":{{{first}}},"last":{{{last}}},"anchor":{"number":{{{last}}},"hash":"{{{TestChain.Right.HashAt(last)}}}"}}""";

    /// <summary>Waits until a range is complete.</summary>
    public async Task<JsonNode> CompleteAsync(string id)
    {
        JsonNode range = await GetAsync($"/v1/ranges/{id}");
        await SiloWorld.UntilAsync(
            async () => (string)(range = await GetAsync($"/v1/ranges/{id}"))["state"]! == "complete", () => range.ToJsonString());
        return range;
    }

    /// <summary>Syncs a range from an honest peer.</summary>
    public async Task FillAsync(ulong first, ulong last)
    {
        await World.AddAsync(ScriptedPeer.Honest("honest"));
        await CompleteAsync(await PostRangeAsync(first, last));
    }

    public static async Task<JsonNode> ReadAsync(HttpResponseMessage response, HttpStatusCode expected)
    {
        using (response)
        {
            string text = await response.Content.ReadAsStringAsync(Token);
            Assert.True(response.StatusCode == expected, $"{(int)response.StatusCode}, not {(int)expected}: {text}");
            return text.Length == 0 ? new JsonObject() : JsonNode.Parse(text)!;
        }
    }

    public async ValueTask DisposeAsync()
    {
        Client.Dispose();
        await _app.StopAsync(CancellationToken.None);
        await _app.DisposeAsync();
        if (_ownWorld is not null) await _ownWorld.DisposeAsync();
        Assert.True(_mistakes.All is [], string.Join('\n', _mistakes.All));
    }

    private sealed class SharedRule(TestGateway testGateway) : DelegatingHandler
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            HttpResponseMessage response = await base.SendAsync(request, cancellationToken);
            bool isChange = response.IsSuccessStatusCode
                && request.Method.Method is not ("GET" or "HEAD")
                && request.RequestUri!.AbsolutePath.StartsWith("/v1/", StringComparison.Ordinal);
            Assert.False(
                testGateway.IsShared && isChange,
                $"{request.Method} {request.RequestUri} changes a gateway that other tests use: open one of your own.");
            return response;
        }
    }
}
