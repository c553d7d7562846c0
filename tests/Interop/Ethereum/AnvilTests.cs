using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Gateway;
using OpSync.ProcessKit;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Interop.Ethereum;

/// <summary>
/// Blocks from a real execution client are posted with admin_postUnsafePayload and read back through our JSON-RPC, including by
/// viem.
/// </summary>
[Full(Part.Interop)]
public sealed class AnvilTests
{
    [Fact]
    public async Task Rpc_returns_anvil_blocks_field_by_field_and_viem_reads_them()
    {
        await using Anvil anvil = await Anvil.StartAsync();
        JsonNode mined = await anvil.RunScriptAsync("mine.mjs", anvil.Url.ToString(), $"{Anvil.ChainId}");
        ulong[] numbers = [.. mined["blocks"]!.AsArray().Select(n => (ulong)n!)];
        ChainSpec chain = Chain(await anvil.CallAsync("eth_getBlockByNumber", "0x0", false));
        await using RpcHost host = await RpcHost.StartAsync(
            new GatewaySettings { Chains = [RpcHost.Chain(chain) with { TrustPostedBlocks = true }] });

        HashSet<string> types = [];
        foreach (ulong number in numbers)
        {
            JsonNode block = await anvil.CallAsync("eth_getBlockByNumber", $"0x{number:x}", true);
            Assert.Null(
                await host.ResultAsync(Anvil.ChainId, "admin_postUnsafePayload", Envelope(block, chain), RpcHost.AdminToken));
            JsonNode ours = (await host.ResultAsync(Anvil.ChainId, "eth_getBlockByNumber", $"[\"0x{number:x}\",true]"))!;
            AssertSame(block.AsObject(), ours.AsObject());
            types.UnionWith(block["transactions"]!.AsArray().Select(t => (string)t!["type"]!));
        }

        Assert.Equal(["0x0", "0x1", "0x2", "0x4", "0x7e"], types.Order());
        JsonNode read = await anvil.RunScriptAsync(
            "read.mjs", anvil.Url.ToString(), new Uri(host.Url, $"/rpc/{Anvil.ChainId}").ToString(),
            JsonSerializer.Serialize(numbers));
        Assert.Equal(9, (int)read["transactions"]!);
        Assert.Equal(Anvil.ChainId, (ulong)read["chainId"]!);
    }

    [Fact]
    public async Task Service_follows_a_chain_with_one_endpoint_and_no_peer()
    {
        long genesis = TimeProvider.System.GetUtcNow().ToUnixTimeSeconds() - 64;
        await using Anvil anvil = await Anvil.StartAsync("--block-time", "1", "--timestamp", $"{genesis}");
        using TempDirectory directory = new();
        string rollup = Path.Combine(directory.Path, "rollup.json"), url = anvil.Url.ToString();
        ChainSpec chain = Chain(await anvil.CallAsync("eth_getBlockByNumber", "0x0", false));
        await File.WriteAllBytesAsync(rollup, RollupConfig.Write(chain), TestContext.Current.CancellationToken);
        for (int mined = 0; mined < 64; mined++) await anvil.CallAsync("evm_mine");
        await using Service service = await Service.StartAsync(
            "--rollup", rollup, "--source", url, "--set", "chains[0].sourceKind=execution", "--endpoint", url,
            "--set", "chains[0].follow.depth=all", "--set", "chains[0].follow.finality=source",
            "--data-dir", Path.Combine(directory.Path, "service"));
        JsonNode before = await service.UntilChainAsync(static c => (int?)c["stored"]?["number"] > 64);
        JsonNode after = await service.UntilChainAsync(
            c => (int?)c["stored"]?["number"] > (int)before["stored"]!["number"]! + 4 && (int?)c["missing"] == 0);
        Assert.Equal((int)after["stored"]!["number"]!, (int)after["blocks"]!);
        await service.UntilChainAsync(static c => (int?)c["finalized"]?["number"] > 0);
    }

    private static void AssertSame(JsonObject expected, JsonObject ours)
    {
        // Total difficulty is obsolete, but anvil still returns it.
        AssertSameFields(expected, ours, [], ["transactions", "totalDifficulty", "size"]);

        // Anvil's size omits the empty withdrawals list, which op-geth counts.
        Assert.Equal(Number(expected["size"]!) + 1, Number(ours["size"]!));
        JsonArray transactions = expected["transactions"]!.AsArray(), written = ours["transactions"]!.AsArray();
        Assert.Equal(transactions.Count, written.Count);
        for (int i = 0; i < transactions.Count; i++)
        {
            JsonObject transaction = transactions[i]!.AsObject();
            if ((string?)transaction["type"] != "0x7e")
            {
                AssertSameFields(transaction, written[i]!.AsObject(), [], []);
                continue;
            }

            // A deposit has no signature (anvil writes it with all digits) and no nonce of its own. The other fields are added by
            // op-geth.
            AssertSameFields(transaction, written[i]!.AsObject(), ["gasPrice", "depositReceiptVersion"], ["nonce", "r", "s"]);
        }
    }

    private static void AssertSameFields(JsonObject expected, JsonObject ours, string[] added, string[] except)
    {
        foreach ((string key, JsonNode? value) in expected)
        {
            if (except.Contains(key)) continue;
            Assert.True(JsonNode.DeepEquals(value, ours[key]), $"{expected["hash"]} {key}: {value} is written as {ours[key]}");
        }

        Assert.DoesNotContain(ours, field => !expected.ContainsKey(field.Key) && !added.Contains(field.Key));
    }

    /// <summary>The block as engine JSON, after its hash was recomputed from the transactions as we encode them.</summary>
    internal static string Envelope(JsonNode block, ChainSpec chain)
    {
        using JsonDocument json = JsonDocument.Parse(block.ToJsonString());
        Assert.Null(PayloadJson.ReadBlock(json.RootElement, chain, out ExecutionPayload payload, out PayloadVersion version));
        ExecutionPayloadView.Read(payload.ToSsz(version), version, out ExecutionPayloadView view);
        ArrayBufferWriter<byte> buffer = new();
        using (Utf8JsonWriter writer = new(buffer)) PayloadJson.WriteEnvelope(writer, view);
        return $"[{Encoding.UTF8.GetString(buffer.WrittenSpan)}]";
    }

    /// <summary>Anvil has every hardfork active from genesis and mines blocks on demand.</summary>
    internal static ChainSpec Chain(JsonNode genesis, Fork fork = Fork.Karst) => new(
        Anvil.ChainId, new BlockId(0, Hash32.Parse((string)genesis["hash"]!)), Number(genesis["timestamp"]!), default,
        ForkSchedule.FromGenesis(fork), new BlockTime(0, 1_000));

    private static ulong Number(JsonNode quantity) =>
        ulong.Parse(((string)quantity!).AsSpan(2), NumberStyles.HexNumber, CultureInfo.InvariantCulture);
}
