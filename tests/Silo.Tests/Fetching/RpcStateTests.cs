using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.Contracts;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.StateSync;
using OpSync.Libp2p.Protocols.RequestResponse;
using OpSync.Silo.Fetching;
using OpSync.Silo.Http;
using OpSync.SiloKit;
using OpSync.Sync.Peers;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Silo.Tests.Fetching;

/// <summary>Trie nodes and code read from an execution client's database.</summary>
public sealed class RpcStateTests : HttpMessageHandler, IReadBudget
{
    private readonly TestState _state = new(seed: 4, accounts: 40, slotsMax: 5);
    private Func<StateItemKey, JsonNode> _answer;
    private string? _proof;

    public RpcStateTests() => _answer = k => _state.Items.TryGetValue(k, out byte[]? bytes) ? Result(bytes) : Error("not found");

    public ValueTask ExtendAsync(int moreBytes, CancellationToken cancellationToken) => ValueTask.CompletedTask;

    [Fact]
    public async Task Nodes_and_code_are_read_by_key_and_absent_ones_are_reported_as_missing()
    {
        StateItemKey[] keys = [.. _state.Items.Keys.Take(20), new StateItemKey(new Hash32(new byte[32]), IsCode: false)];
        Assert.Contains(keys, k => k.IsCode);
        PeerResponse answer = await AskAsync(new GetStateItemsRequest(keys));
        Assert.Equal((FetchOutcome.Good, 21, 20), Parts(answer));
        Assert.Equal(keys.Take(20).Select(k => k.Hash), ((StateItemsResponse)answer.Value!).Hashes);
        Assert.Equal((FetchOutcome.Good, 1, 0), Parts(await AskAsync(new GetStateItemsRequest([keys[20]]))));
    }

    [Fact]
    public async Task Errors_and_invalid_responses_yield_no_nodes()
    {
        StateItemKey[] keys = [.. _state.Items.Keys.Take(2)];
        _answer = _ => Error("the method debug_dbGet does not exist/is not available", -32601);
        Assert.Equal((FetchOutcome.Unsupported, 0, 0), Parts(await AskAsync(new GetStateItemsRequest(keys))));
        _answer = _ => Error("Method not found");
        Assert.Equal((FetchOutcome.Unsupported, 0, 0), Parts(await AskAsync(new GetStateItemsRequest([keys[0]]))));
        // Anvil has a different method with this name.
        _answer = _ => Error("invalid type: sequence, expected a string", -32602);
        Assert.Equal((FetchOutcome.Unsupported, 0, 0), Parts(await AskAsync(new GetStateItemsRequest(keys))));
        _answer = _ => Result([1, 2, 3]);
        Assert.Equal(FetchOutcome.HashMismatch, (await AskAsync(new GetStateItemsRequest(keys))).Outcome);
        _answer = _ => new JsonObject { ["result"] = "0x123" };
        Assert.Equal((FetchOutcome.Failed, 0, 0), Parts(await AskAsync(new GetStateItemsRequest(keys))));
    }

    [Theory]
    [InlineData("null", null)]
    [InlineData("{}", null)]
    [InlineData("""{"accountProof":1,"storageProof":[]}""", null)]
    [InlineData("""{"accountProof":["0x1"],"storageProof":[]}""", null)]
    [InlineData("""{"accountProof":["0x01"],"storageProof":[1]}""", null)]
    [InlineData("""{"accountProof":["0x01"],"storageProof":[{"proof":"0x"}]}""", null)]
    [InlineData("""{"accountProof":["0x01"],"storageProof":[{"proof":["0x02","0x03"]}]}""", "010203")]
    public async Task Proof_nodes_are_parsed_and_a_malformed_proof_is_rejected(string proof, string? nodes)
    {
        _proof = proof;
        PeerResponse answer = await AskAsync(new GetProofRequest(new ProofQuery(default, new byte[20], [[7]])));
        Assert.Equal(nodes, answer.Value is byte[][] read ? string.Concat(read.Select(Convert.ToHexString)) : null);
        Assert.Equal(nodes is null, answer.Problem.Length > 0);
    }

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        JsonNode body = JsonNode.Parse(await request.Content!.ReadAsStringAsync(cancellationToken))!;
        JsonNode answer = body is JsonArray calls ? new JsonArray([.. calls.Select(c => Answer(c!))]) : Answer(body);
        return new HttpResponseMessage(HttpStatusCode.OK)
        {
            Content = new StringContent(answer.ToJsonString(), Encoding.UTF8, "application/json"),
        };
    }

    private static (FetchOutcome Outcome, int Covered, int Items) Parts(PeerResponse answer) =>
        (answer.Outcome, (answer.Value as StateItemsResponse)?.Covered ?? 0,
            (answer.Value as StateItemsResponse)?.Values.Length ?? 0);

    private static JsonObject Result(byte[] bytes) => new() { ["result"] = "0x" + Convert.ToHexStringLower(bytes) };

    private static JsonObject Error(string message, int code = -32000) =>
        new() { ["error"] = new JsonObject { ["code"] = code, ["message"] = message } };

    private JsonNode Answer(JsonNode call)
    {
        if (_proof is { } proof)
        {
            Assert.Equal("eth_getProof", (string?)call["method"]);
            Assert.Equal($"0x{7:x64}", (string?)call["params"]![1]![0]);
            return new JsonObject { ["jsonrpc"] = "2.0", ["id"] = call["id"]!.DeepClone(), ["result"] = JsonNode.Parse(proof) };
        }

        Assert.Equal("debug_dbGet", (string?)call["method"]);
        byte[] key = Convert.FromHexString(((string)call["params"]![0]!)[2..]);
        bool isCode = key is [(byte)'c', ..] && key.Length == 33;
        JsonNode answer = _answer(new StateItemKey(new Hash32(key.AsSpan(isCode ? 1 : 0)), isCode));
        (answer["jsonrpc"], answer["id"]) = ("2.0", call["id"]!.DeepClone());
        return answer;
    }

    private async Task<PeerResponse> AskAsync(PeerRequest question)
    {
        BlockEndpoint endpoint = new(new Uri("http://client.example"), PeerPreference.Usual, []);
        using JsonRpcClient rpc = new(PatientTime.Instance, handler: this);
        RpcSyncClient client = new(
            rpc, endpoint, new ReloadableOptions<ChainSpec>(TestChain.Right.Spec), new RpcEndpointLimits(), PatientTime.Instance);
        return await client.QueryAsync(question, this, TestContext.Current.CancellationToken);
    }
}
