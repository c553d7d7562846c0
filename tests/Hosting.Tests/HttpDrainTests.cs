using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OpSync.Hosting.Configuration;
using OpSync.Hosting.Stores;
using OpSync.Libp2p.Identity;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Hosting.Tests;

/// <summary>The HTTP server of <c>up</c> stops before the silo, within the same shutdown timeout.</summary>
public sealed class HttpDrainTests : IHostConsole
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Server_closes_a_hung_request_without_waiting_for_the_shutdown_timeout()
    {
        using TempDirectory temp = new();
        ServiceConfig config = await LoadConfigAsync(temp["opsync.json"]);
        await using ServerStores stores = await ServerStores.OpenAsync(config, Token);
        using PeerIdentity identity = PeerIdentity.Create(KeyType.Secp256k1);
        await using WebApplication app = ServerHost.Build(config, this, stores, identity, stop: Token);
        TaskCompletionSource called = new(TaskCreationOptions.RunContinuationsAsynchronously);
        TaskCompletionSource released = new(TaskCreationOptions.RunContinuationsAsynchronously);
        app.MapGet("/hung", () =>
        {
            called.SetResult();
            return released.Task;
        }).AllowAnonymous();
        await app.StartAsync(Token);
        try
        {
            using HttpClient http = new() { Timeout = Timeout.InfiniteTimeSpan };
            Task<HttpResponseMessage> response = http.GetAsync($"{app.Urls.Single()}/hung", Token);
            await called.Task.WaitAsync(TestTime.Max, Token);

            // With this token, the shutdown timeout never expires.
            await app.Services.GetRequiredService<IServer>().StopAsync(CancellationToken.None).WaitAsync(TestTime.Max, Token);

            await Assert.ThrowsAsync<HttpRequestException>(() => response);
        }
        finally
        {
            released.SetResult();
            await app.StopAsync(Token);
        }
    }

    void IHostConsole.AddLogging(ILoggingBuilder logging, bool json)
    {
    }

    void IHostConsole.WriteNotice(string message)
    {
    }

    void IHostConsole.WriteAddresses(List<(string Client, string Address)> addresses, string? signInLink)
    {
    }

    private static async Task<ServiceConfig> LoadConfigAsync(string file)
    {
        await File.WriteAllTextAsync(file, $$"""
            {
              "dataDir": "data", "p2p": { "listen": "none" }, "http": { "listen": "127.0.0.1:0" },
              "chains": [ { "rollup": "{{DevnetBlocks.Rollup}}" } ]
            }
            """, Token);
        SettingValues values = new();
        values.AddFile(file);
        ServiceConfig? config = new ChainLoader(Role.Up).Load(values);
        Assert.True(config is not null, string.Join('\n', values.FormatErrors()));
        return config;
    }
}
