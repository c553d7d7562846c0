using System.Net;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Gateway.Hosting;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Rpc.Tests.Kit;

/// <summary>A whole gateway for the silo of an <see cref="RpcHost"/>, so that streams can be compared with JSON-RPC.</summary>
internal sealed class StreamHost(WebApplication app) : IAsyncDisposable
{
    public HttpClient Client { get; } = new()
    {
        BaseAddress = new Uri($"{app.Urls.Single()}/v1/chains/{Samples.ChainId}/"),
        Timeout = TestTime.Max,
    };

    public IServiceProvider Services => app.Services;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public static async Task<StreamHost> StartAsync(RpcHost silo, LoggedChain chain)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.Services.AddSingleton(silo.Grains);
        builder.Services.AddSingleton<TimeProvider>(PatientTime.Instance);
        builder.AddOpSyncGateway(new GatewaySettings
        {
            Chains = [RpcHost.Chain(chain.Spec)],
            Listen = [new IPEndPoint(IPAddress.Loopback, 0)],
            Limits = PatientLimits.Of(new GatewayLimits()),
        });
        WebApplication app = builder.Build().UseOpSyncGateway();
        await app.StartAsync(Token);
        return new StreamHost(app);
    }

    /// <summary>Returns all records of a stream that ends, except for those of progress.</summary>
    public async Task<JsonNode[]> ReadAsync(string query) =>
    [
        .. (await Client.GetStringAsync($"stream?{query}", Token)).Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(static line => JsonNode.Parse(line)!).Where(static record => (string?)record["type"] != "progress"),
    ];

    public async ValueTask DisposeAsync()
    {
        Client.Dispose();
        await app.StopAsync(CancellationToken.None);
        await app.DisposeAsync();
    }
}
