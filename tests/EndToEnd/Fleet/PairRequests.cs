using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Fleet;

/// <summary>Polls the instances of an HA pair, which require a token.</summary>
internal static class PairRequests
{
    public const string AdminToken = "good";

    public static readonly string AdminTokenHash = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(AdminToken)));

    public static Task UntilNodeAsync(Service[] services, string node, Func<JsonNode, bool> holds) =>
        UntilAnswerAsync(services, $"/v1/nodes/{node}", n => n["state"] is not null && holds(n));

    public static Task UntilVerdictAsync(Service[] services, Func<JsonNode, bool> holds) =>
        UntilAnswerAsync(services, "/v1/status", status => status["verdict"] is { } verdict && holds(verdict));

    public static async Task UntilAnswerAsync(Service[] services, string path, Func<JsonNode, bool> holds)
    {
        foreach (Service service in services)
        {
            await TestTime.UntilAsync(() => GetAsync(service, path), holds, static answer => answer.ToJsonString());
        }
    }

    private static async Task<JsonNode> GetAsync(Service service, string path)
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        using HttpRequestMessage request = new(HttpMethod.Get, path);
        request.Headers.Authorization = new("Bearer", AdminToken);
        using HttpResponseMessage response = await service.Http.SendAsync(request, token);
        return JsonNode.Parse(await response.Content.ReadAsStringAsync(token))!;
    }
}
