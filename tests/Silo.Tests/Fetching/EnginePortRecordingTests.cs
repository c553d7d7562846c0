using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Contracts.Fetching;
using OpSync.SimulationKit.Fleet;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Silo.Tests.Fetching;

/// <summary>Compares OpSync's readers and <see cref="ScriptedEngine"/> with recordings of real Engine ports.</summary>
public sealed class EnginePortRecordingTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("op-geth")]
    [InlineData("op-reth")]
    public void Recorded_block_matches_its_hash_and_its_receipts_match_their_root(string client)
    {
        JsonElement[] calls = Load(client);
        (_, ExecutionPayload block, _) = ReadBlock(calls);
        Receipt[] receipts = ReceiptResults.Read(calls[2].GetProperty("result"));
        ReceiptsBlockRef wanted = new(new BlockId(block.BlockNumber, block.BlockHash), block.ReceiptsRoot);
        ParsedResponse parsed = new GetReceiptsRequest([wanted]).Check([ReceiptList.Write(receipts)]);
        Assert.NotNull(Assert.IsType<ReceiptsResponse>(parsed.Value).Lists[0]);
    }

    [Theory]
    [InlineData("op-geth", ClientKind.Geth)]
    [InlineData("op-reth", ClientKind.Reth)]
    internal async Task Scripted_engine_returns_the_recorded_blocks_and_errors(string client, ClientKind kind)
    {
        JsonElement[] calls = Load(client);
        (ChainSpec chain, ExecutionPayload block, PayloadVersion version) = ReadBlock(calls);
        await using ScriptedEngine engine = new(chain, kind: kind);
        engine.Import(block.ToSsz(version), version);
        using HttpClient http = new();
        foreach (JsonElement call in calls)
        {
            JsonObject recorded = JsonObject.Create(call)!;
            string method = (string)recorded["method"]!;
            string token = JsonWebToken.Create(new JwtSecret(engine.JwtSecret), TimeProvider.System.GetUtcNow());
            http.DefaultRequestHeaders.Authorization = new("Bearer", token);
            using StringContent body = new($$"""{"id":1,"method":"{{method}}","params":{{recorded["params"]}}}""");
            using HttpResponseMessage response = await http.PostAsync(engine.Url, body, Token);
            JsonNode scripted = JsonNode.Parse(await response.Content.ReadAsStringAsync(Token))!;

            if (recorded["error"] is { } error) Assert.Equal(error.ToJsonString(), scripted["error"]?.ToJsonString());
            if (!method.StartsWith("eth_getBlockBy", StringComparison.Ordinal)) continue;
            Assert.Null(scripted["error"]);
            Assert.Equal(Summarize(recorded["result"]), Summarize(scripted["result"]));
        }
    }

    /// <summary>Returns the header fields and the transaction hashes. The clients differ in the fields of a deposit.</summary>
    private static string[] Summarize(JsonNode? block) => block is null ? [] :
    [
        .. block.AsObject().Where(static f => f.Key != "transactions").Select(static f => $"{f.Key}={f.Value}").Order(),
        .. block["transactions"]!.AsArray().Select(static t => $"{t!["hash"]}"),
    ];

    private static JsonElement[] Load(string client) =>
    [
        .. File.ReadLines(RepositoryRoot.Combine("tests", "Vectors", "devnet", $"{client}-engine-port.jsonl"))
            .Select(static line => JsonElement.Parse(line)),
    ];

    /// <summary>Reads and verifies the recorded block, on a chain that starts at its parent.</summary>
    private static (ChainSpec Chain, ExecutionPayload Block, PayloadVersion Version) ReadBlock(JsonElement[] calls)
    {
        JsonElement json = calls[0].GetProperty("result");
        BlockId parent = new(json.Member("number").Number()!.Value - 1, Hash32.Parse(json.Member("parentHash").Text()!));
        ChainSpec chain = new(
            DevnetBlocks.ChainId, parent, json.Member("timestamp").Number()!.Value - 2, DevnetChain.Spec.L1Genesis,
            ForkSchedule.FromGenesis(Fork.Jovian), new BlockTime(parent.Number, 2_000));
        Assert.Null(PayloadJson.ReadBlock(json, chain, out ExecutionPayload block, out PayloadVersion version));
        return (chain, block, version);
    }
}
