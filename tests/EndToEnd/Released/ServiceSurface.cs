using System.Net;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using OpSync.Libp2p.Multistream;
using OpSync.Libp2p.Noise;
using OpSync.Libp2p.Yamux;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Released;

/// <summary>Lists a running service's public surface by querying it as a client would.</summary>
internal static partial class ServiceSurface
{
    private const string Document = "/openapi/v1.json", Chain = ReleasedFiles.ChainId;

    /// <summary>Routes that the OpenAPI document leaves out.</summary>
    private static readonly string[] Undocumented = ["/", "/page/{name}", "/rpc/{chain}", Document];

    /// <summary>
    /// Every JSON-RPC method, with parameters that produce a result. Mutating methods get no parameters and return an error.
    /// </summary>
    private static readonly (string Method, JsonArray Parameters)[] Calls =
    [
        ("eth_chainId", []), ("net_version", []), ("web3_clientVersion", []), ("eth_blockNumber", []), ("eth_syncing", []),
        ("eth_getBlockByNumber", ["0x40", true]), ("eth_getBlockByHash", [ReleasedFiles.First.Anchor.Split(':')[1], true]),
        ("eth_getBlockTransactionCountByNumber", ["0x40"]),
        ("optimism_version", []), ("optimism_rollupConfig", []), ("optimism_syncStatus", []),
        ("opp2p_self", []), ("opp2p_peers", [false]), ("opp2p_peerStats", []), ("opp2p_discoveryTable", []),
        ("opp2p_listBlockedPeers", []), ("opp2p_listBlockedAddrs", []), ("opp2p_listBlockedSubnets", []),
        ("opp2p_blockPeer", []), ("opp2p_unblockPeer", []), ("opp2p_blockAddr", []),
        ("opp2p_unblockAddr", []), ("opp2p_blockSubnet", []), ("opp2p_unblockSubnet", []),
        ("opp2p_protectPeer", []), ("opp2p_unprotectPeer", []), ("opp2p_connectPeer", []), ("opp2p_disconnectPeer", []),
        ("admin_postUnsafePayload", []),
    ];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Routes with their methods, and the parameters of their queries.</summary>
    public static async Task<List<string>> RoutesAsync(HttpClient service)
    {
        JsonObject paths = (await service.GetFromJsonAsync<JsonNode>(Document, Token))!["paths"]!.AsObject();
        List<string> found = [];
        foreach (string path in paths.Select(p => p.Key).Concat(Undocumented))
        {
            // No route accepts this method, and the 405 response lists the allowed ones.
            using HttpRequestMessage request = new(HttpMethod.Trace, Placeholder().Replace(path, Chain));
            using HttpResponseMessage refusal = await service.SendAsync(request, Token);
            if (refusal.StatusCode == HttpStatusCode.MethodNotAllowed)
                found.AddRange(refusal.Content.Headers.Allow.Select(method => $"{path} {method}"));
        }

        foreach ((string path, JsonNode? operations) in paths)
        {
            foreach ((string method, JsonNode? operation) in operations!.AsObject())
            {
                found.AddRange((operation!["parameters"]?.AsArray() ?? []).Where(p => (string?)p!["in"] == "query")
                    .Select(p => $"{path} {method.ToUpperInvariant()} ?{p!["name"]}"));
            }
        }

        return found;
    }

    /// <summary>Returns the fields of all REST request and response schemas.</summary>
    public static async Task<IEnumerable<string>> JsonFieldsAsync(HttpClient service)
    {
        JsonNode document = (await service.GetFromJsonAsync<JsonNode>(Document, Token))!;
        return document["components"]!["schemas"]!.AsObject()
            .SelectMany(schema => (schema.Value!["properties"]?.AsObject() ?? []).Select(member => $"{schema.Key}.{member.Key}"));
    }

    /// <summary>Returns the JSON-RPC methods and the fields of their results.</summary>
    public static async Task<List<string>> RpcAsync(HttpClient service)
    {
        const int unknownMethod = -32601;
        List<string> found = [];
        foreach ((string method, JsonArray parameters) in Calls)
        {
            JsonNode answer = await CallAsync(service, method, parameters);
            if ((int?)answer["error"]?["code"] == unknownMethod) continue;
            found.Add(method);
            found.AddRange(Members(answer["result"], method));
        }

        return found;
    }

    /// <summary>Returns the supported P2P protocols.</summary>
    public static async Task<IEnumerable<string>> ProtocolsAsync(HttpClient service) =>
        (await CallAsync(service, "opp2p_self", []))["result"]!["protocols"]!.AsArray()
            .Select(p => ((string)p!).Replace(Chain, "{chain}", StringComparison.Ordinal))
            .Concat([MultistreamSelect.ProtocolId, NoiseUpgrade.ProtocolId, YamuxSession.ProtocolId]);

    /// <summary>Collects live event types until all wanted types have arrived or the timeout expires.</summary>
    public static async Task<HashSet<string>> EventsAsync(
        HttpClient service, IReadOnlyCollection<string> wanted, TimeSpan timeout)
    {
        const string field = "event: ";
        HashSet<string> found = [];
        using CancellationTokenSource end = CancellationTokenSource.CreateLinkedTokenSource(Token);
        end.CancelAfter(timeout);
        try
        {
            using StreamReader stream = new(await service.GetStreamAsync("/v1/events", end.Token));
            while (!found.IsSupersetOf(wanted) && await stream.ReadLineAsync(end.Token) is { } line)
            {
                if (line.StartsWith(field, StringComparison.Ordinal)) found.Add(line[field.Length..]);
            }
        }
        catch (OperationCanceledException) when (!Token.IsCancellationRequested)
        {
            // Events that have not arrived by the timeout count as missing.
        }

        return found;
    }

    private static async Task<JsonNode> CallAsync(HttpClient service, string method, JsonArray parameters)
    {
        JsonObject call = new() { ["jsonrpc"] = "2.0", ["id"] = 1, ["method"] = method, ["params"] = parameters.DeepClone() };
        using HttpResponseMessage response = await service.PostAsJsonAsync($"/rpc/{Chain}", call, Token);
        return (await response.Content.ReadFromJsonAsync<JsonNode>(Token))!;
    }

    private static IEnumerable<string> Members(JsonNode? value, string path) => value switch
    {
        JsonObject members => members.Select(m => (Path: $"{path}.{PeerId().Replace(m.Key, "{peer}")}", m.Value))
            .SelectMany(m => Members(m.Value, m.Path).Prepend(m.Path)),
        JsonArray items => items.SelectMany(i => Members(i, path + "[]")),
        _ => [],
    };

    [GeneratedRegex(@"\{\w+\}")]
    private static partial Regex Placeholder();

    [GeneratedRegex("^16Uiu2HA[A-Za-z0-9]+$")]
    private static partial Regex PeerId();

}
