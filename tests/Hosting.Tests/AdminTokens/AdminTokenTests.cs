using System.Net;
using System.Net.Http.Headers;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Gateway;
using OpSync.Gateway.Security;
using OpSync.Hosting.AdminTokens;
using OpSync.Hosting.Configuration;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Hosting.Tests.AdminTokens;

/// <summary>Access to a running service that has no configured credentials.</summary>
public sealed class AdminTokenTests : IDisposable
{
    /// <summary>Needs the scope admin, and returns 404 to a caller that has it.</summary>
    private const string AdminPath = "/v1/nodes/absent/pause";

    private readonly TempDirectory _temp = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _temp.Dispose();

    [Fact]
    public async Task Local_caller_reads_and_syncs_but_needs_the_generated_token_to_administer()
    {
        await using RunningService service = await RunningService.StartAsync(Write("one"));
        AdminTokenFile file = FileOf(service)!;

        // A plain proxy_pass of nginx adds no header, so a visitor's request is the same as this one.
        using HttpResponseMessage refused = await service.SendAsync(HttpMethod.Post, AdminPath, null);
        Assert.Equal(HttpStatusCode.Unauthorized, refused.StatusCode);
        Assert.Contains("sudo", await refused.Content.ReadAsStringAsync(Token), StringComparison.Ordinal);
        Assert.Equal("sync", (string?)(await service.GetAsync("/v1/status", null))["anonymous"]);
        Assert.Equal(HttpStatusCode.NotFound, await service.StatusOfAsync(HttpMethod.Post, AdminPath, file.Token));

        // The token does not lift the restriction to local callers.
        using HttpClient proxy = new() { BaseAddress = service.Address };
        proxy.DefaultRequestHeaders.Add("X-Forwarded-For", "198.51.100.1");
        proxy.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", file.Token);
        Assert.Equal(HttpStatusCode.Unauthorized, (await proxy.GetAsync("/v1/status", Token)).StatusCode);

        Assert.Contains(service.Lines, line => line.Contains(file.Path, StringComparison.Ordinal));
        Assert.DoesNotContain(service.Lines, line => line.Contains(file.Token, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Each_service_has_its_own_token_and_deletes_it_when_it_stops()
    {
        RunningService[] started = await Task.WhenAll(
            RunningService.StartAsync(Write("one")), RunningService.StartAsync(Write("two")));
        await using RunningService one = started[0];
        await using RunningService two = started[1];
        AdminTokenFile ofOne = FileOf(one)!;

        Assert.Equal(HttpStatusCode.Unauthorized, await two.StatusOfAsync(HttpMethod.Post, AdminPath, ofOne.Token));
        await one.StopAsync();
        Assert.False(File.Exists(ofOne.Path));
        Assert.Equal(HttpStatusCode.NotFound, await two.StatusOfAsync(HttpMethod.Post, AdminPath, FileOf(two)!.Token));
    }

    [Fact]
    public async Task First_configured_token_ends_the_generated_one_and_its_streams()
    {
        await using RunningService service = await RunningService.StartAsync(Write("one"));
        AdminTokenFile file = FileOf(service)!;
        GatewaySettings before = service.Services.GetRequiredService<GatewaySettings>();
        AccessGrant grant = new(GatewayScopes.All, service.Services.GetRequiredService<GeneratedToken>().Accepted[0], before);
        Assert.True(grant.IsValidIn(before with { Hosts = ["sync.example"] }));

        Write("one", $$""", "tokens": [ { "name": "a", "hash": "{{new string('1', 64)}}", "scopes": [ "read" ] } ]""");
        await service.ReloadAsync();

        Assert.False(grant.IsValidIn(service.Services.GetRequiredService<GatewaySettings>()));
        Assert.Equal(HttpStatusCode.Unauthorized, await service.StatusOfAsync(HttpMethod.Get, "/v1/status", file.Token));
        Assert.False(File.Exists(file.Path));
    }

    [Fact]
    public async Task OpenAdmin_lets_local_callers_administer_and_generates_no_token()
    {
        await using RunningService service = await RunningService.StartAsync(Write("one", """, "openAdmin": true"""));

        Assert.Equal(HttpStatusCode.NotFound, await service.StatusOfAsync(HttpMethod.Post, AdminPath, null));
        Assert.Null(FileOf(service));
    }

    [Fact]
    public void OpenAdmin_is_rejected_with_an_address_other_than_loopback()
    {
        SettingValues values = new();
        values.AddFile(Write("one", $$"""
            , "openAdmin": true, "tokens": [ { "name": "a", "hash": "{{new string('1', 64)}}", "scopes": [ "read" ] } ]
            """));
        values.AddText("http.listen", "0.0.0.0:8645", "test");

        Assert.Null(new ServiceConfigParser(values, Role.Up).Parse());
        Assert.Equal("http.openAdmin", Assert.Single(values.Problems).Path);
    }

    private static AdminTokenFile? FileOf(RunningService service) => AdminTokenStore.OfCurrentUser().Find(service.Address);

    private string Write(string name, string http = "")
    {
        File.WriteAllText(_temp[$"{name}.json"], $$"""
            { "dataDir": "{{name}}", "chains": [ { "network": "op-mainnet" } ], "p2p": { "listen": "none" },
              "http": { "listen": "127.0.0.1:0"{{http}} } }
            """);
        return _temp[$"{name}.json"];
    }
}
