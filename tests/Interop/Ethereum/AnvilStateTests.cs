using System.IO.Compression;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Peers;
using OpSync.Gateway;
using OpSync.Model;
using OpSync.SiloKit;
using OpSync.Sync.Peers;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Interop.Ethereum;

/// <summary>State imported from an anvil dump is served by our JSON-RPC exactly as anvil serves it.</summary>
[Full(Part.Interop)]
public sealed class AnvilStateTests
{
    /// <summary>Init code that stores 42 in slot 0 and 7 in slot 1, and deploys one byte of code.</summary>
    private const string InitCode = "0x602a6000556007600155600160005360016000f3";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Imported_anvil_state_has_the_same_state_root_and_proofs()
    {
        await using Anvil anvil = await StartAsync();
        (string contract, JsonNode block) = await MineAsync(anvil);
        string height = (string)block["number"]!;
        await using RpcHost host = await StoreAsync(anvil, block);
        BlockId id = new(Convert.ToUInt64(height, 16), Hash32.Parse((string)block["hash"]!));
        string dump = Unpack((string)(await anvil.CallAsync("anvil_dumpState"))!);
        await StateDumps.StoreAsync(host.Directory, new StateRoot(id, Hash32.Parse((string)block["stateRoot"]!)), dump, Token);

        foreach (string address in JsonNode.Parse(dump)!["accounts"]!.AsObject().Select(static a => a.Key))
        {
            // The third slot has no value.
            string[] keys = address == contract ? [Key(0), Key(1), Key(2)] : [];
            await AssertSameAsync(anvil, host, "eth_getProof", address, keys, height);
            await AssertSameAsync(anvil, host, "eth_getCode", address, height);
            await AssertSameAsync(anvil, host, "eth_getBalance", address, height);
            await AssertSameAsync(anvil, host, "eth_getTransactionCount", address, height);
        }

        await AssertSameAsync(anvil, host, "eth_getStorageAt", contract, Key(0), "latest");
        Assert.Equal(Key(42), (string)(await anvil.CallAsync("eth_getStorageAt", contract, Key(0), "latest"))!);
    }

    [Fact]
    public async Task State_queries_are_served_from_an_upstream_endpoint_when_no_state_is_stored()
    {
        await using Anvil anvil = await StartAsync();
        (string contract, JsonNode block) = await MineAsync(anvil);
        string height = (string)block["number"]!;
        await using RpcHost host = await StoreAsync(anvil, block, new BlockEndpoint(anvil.Url, PeerPreference.Usual, []));
        string query = JsonSerializer.Serialize(new object[] { contract, height });

        // The call fails until the endpoint has been probed.
        await TestTime.UntilAsync(
            () => host.CallAsync(Anvil.ChainId, "eth_getBalance", query), static response => response.ContainsKey("result"));

        await AssertSameAsync(anvil, host, "eth_getProof", contract, (string[])[Key(0), Key(1), Key(2)], height);
        await AssertSameAsync(anvil, host, "eth_getBalance", $"0x{new string('9', 40)}", height);   // does not exist
        await AssertSameAsync(anvil, host, "eth_getCode", contract, height);
        await AssertSameAsync(anvil, host, "eth_getStorageAt", contract, Key(0), "latest");
        await AssertSameAsync(anvil, host, "eth_getTransactionCount", contract, "latest");
    }

    /// <summary>An Ethereum block at Cancun has the same format as an OP Stack block at Ecotone.</summary>
    private static Task<Anvil> StartAsync() => Anvil.StartPlainAsync("--hardfork", "cancun", "--no-mining");

    /// <summary>Mines a transfer and a contract into one block.</summary>
    private static async Task<(string Contract, JsonNode Block)> MineAsync(Anvil anvil)
    {
        string sender = (string)(await anvil.CallAsync("eth_accounts"))[0]!;
        await anvil.CallAsync("eth_sendTransaction", new { from = sender, to = $"0x{new string('5', 40)}", value = "0x7" });
        JsonNode deployed = await anvil.CallAsync("eth_sendTransaction", new { from = sender, data = InitCode });
        await anvil.CallAsync("evm_mine");
        JsonNode receipt = await anvil.CallAsync("eth_getTransactionReceipt", (string)deployed!);
        return (
            (string)receipt["contractAddress"]!,
            await anvil.CallAsync("eth_getBlockByNumber", (string)receipt["blockNumber"]!, true));
    }

    /// <summary>Starts a host that has the block.</summary>
    private static async Task<RpcHost> StoreAsync(Anvil anvil, JsonNode block, BlockEndpoint? endpoint = null)
    {
        ChainSpec chain = AnvilTests.Chain(await anvil.CallAsync("eth_getBlockByNumber", "0x0", false), Fork.Ecotone);
        RpcHost host = await RpcHost.StartAsync(
            new GatewaySettings { Chains = [RpcHost.Chain(chain) with { TrustPostedBlocks = true }] }, endpoint: endpoint);
        if (endpoint is not null)
        {
            await host.Grains.GetPeer(endpoint.Key.Value)
                .Configure(new PeerSetup(Anvil.ChainId, [endpoint.Address], Configured: true));
        }

        await host.ResultAsync(Anvil.ChainId, "admin_postUnsafePayload", AnvilTests.Envelope(block, chain), RpcHost.AdminToken);
        return host;
    }

    private static string Key(int slot) => $"0x{slot:x64}";

    /// <summary>Asserts that both return the same result.</summary>
    private static async Task AssertSameAsync(Anvil anvil, RpcHost host, string method, params object[] parameters)
    {
        JsonNode expected = await anvil.CallAsync(method, parameters);
        JsonNode? ours = await host.ResultAsync(Anvil.ChainId, method, JsonSerializer.Serialize(parameters));
        Assert.True(JsonNode.DeepEquals(expected, ours), $"{method}: {expected}\nis not\n{ours}");
    }

    /// <summary>The RPC method returns as hex what <c>--dump-state</c> writes to a file.</summary>
    private static string Unpack(string hex)
    {
        using GZipStream packed = new(new MemoryStream(Convert.FromHexString(hex[2..])), CompressionMode.Decompress);
        using StreamReader reader = new(packed, Encoding.UTF8);
        return reader.ReadToEnd();
    }
}
