using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using OpSync.Gateway.Tests.Kit;
using Xunit;

namespace OpSync.Gateway.Tests.Endpoints;

/// <summary>The permissions for pausing, resuming and canceling a range, and the responses.</summary>
public sealed class RangeOwnerTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Token_that_did_not_post_a_range_gets_403_unless_it_is_an_administrator()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        using HttpClient syncer = gateway.NewClient(TestGateway.Syncer);
        string path = $"/v1/ranges/{await gateway.PostRangeAsync(1, 50)}";

        await TestGateway.ReadAsync(await syncer.PostAsync($"{path}/pause", null, Token), HttpStatusCode.Forbidden);
        await TestGateway.ReadAsync(await syncer.PostAsync($"{path}/resume", null, Token), HttpStatusCode.Forbidden);
        await DeleteAsync(syncer, path, HttpStatusCode.Forbidden);
        Assert.Equal("running", (string)(await gateway.GetAsync(path))["state"]!);

        Assert.Equal(("cancelled", "ended"), await CancelAsync(gateway.Client, await PostAsync(syncer, 60)));
    }

    [Fact]
    public async Task Owner_of_a_shared_range_cannot_pause_it_and_learns_that_it_only_withdrew()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        using HttpClient syncer = gateway.NewClient(TestGateway.Syncer);
        string path = await PostAsync(gateway.Client, 50);
        Assert.Equal(path, await PostAsync(syncer, 50));

        Assert.Equal("range-shared", (string)(await gateway.PostAsync($"{path}/pause", "", HttpStatusCode.Conflict))["code"]!);
        Assert.Equal(("running", "withdrawn"), await CancelAsync(gateway.Client, path));
        Assert.Equal(("cancelled", "ended"), await CancelAsync(syncer, path));
    }

    [Fact]
    public async Task Only_an_administrator_stops_a_shared_range_with_force()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        using HttpClient syncer = gateway.NewClient(TestGateway.Syncer);
        string path = await PostAsync(gateway.Client, 50);
        await PostAsync(syncer, 50);

        await DeleteAsync(syncer, $"{path}?force=true", HttpStatusCode.Forbidden);
        JsonNode paused = await gateway.PostAsync($"{path}/pause?force=true", "", HttpStatusCode.OK);
        Assert.Equal("""{"name":"admin","isAdministrator":true}""", paused["pausedBy"]?.ToJsonString());
        await TestGateway.ReadAsync(await syncer.PostAsync($"{path}/resume", null, Token), HttpStatusCode.Forbidden);
        Assert.Equal("running", (string)(await gateway.PostAsync($"{path}/resume", "", HttpStatusCode.OK))["state"]!);
        Assert.Equal(("cancelled", "ended"), await CancelAsync(gateway.Client, $"{path}?force=true"));
        Assert.Equal("range-ended", (string)(await DeleteAsync(syncer, path, HttpStatusCode.Conflict))["code"]!);
    }

    [Fact]
    public async Task Range_names_the_tokens_that_posted_it_and_keeps_the_last_one_after_its_end()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        using HttpClient syncer = gateway.NewClient(TestGateway.Syncer);
        string path = await PostAsync(gateway.Client, 50);
        Assert.Equal("[\"admin\"]", await PostedByAsync());

        await PostAsync(syncer, 50);
        Assert.Equal("[\"admin\",\"syncer\"]", await PostedByAsync());

        await CancelAsync(gateway.Client, path);
        Assert.Equal("[\"syncer\"]", await PostedByAsync());

        Assert.Equal(("cancelled", "ended"), await CancelAsync(syncer, path));
        Assert.Equal("[\"syncer\"]", await PostedByAsync());

        async Task<string?> PostedByAsync() => (await gateway.GetAsync(path))["postedBy"]?.ToJsonString();
    }

    /// <returns>The path of the range.</returns>
    private static async Task<string> PostAsync(HttpClient client, ulong last)
    {
        using StringContent body = new(TestGateway.RangeBody(1, last), Encoding.UTF8, "application/json");
        JsonNode range = await TestGateway.ReadAsync(await client.PostAsync("/v1/ranges", body, Token), HttpStatusCode.Accepted);
        return $"/v1/ranges/{range["id"]}";
    }

    private static async Task<JsonNode> DeleteAsync(HttpClient client, string path, HttpStatusCode expected) =>
        await TestGateway.ReadAsync(await client.DeleteAsync(path, Token), expected);

    private static async Task<(string? State, string? Outcome)> CancelAsync(HttpClient client, string path)
    {
        JsonNode range = await DeleteAsync(client, path, HttpStatusCode.OK);
        return ((string?)range["state"], (string?)range["outcome"]);
    }
}
