using System.Text.Json.Nodes;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Codec.Tests.OpStack;

/// <summary>Runs <c>tools/registry/generate.mjs</c> on a registry with one mainnet chain and one devnet.</summary>
[Long]
public sealed class SuperchainRegistryScriptTests : IDisposable
{
    private const string Signer = "0xAAAA45d9549EDA09E70937013520214382Ffc4A2";
    private const string Addresses = "registry/superchain/extra/addresses/addresses.json";

    private const string Previous = """
        # A comment.
        gone-mainnet {"signer":"0x01","l2_chain_id":7}
        one-mainnet {"removed":true,"signer":"0x02","l2_chain_id":5}
        """;

    private const string Chain = """
        chain_id = 5
        batch_inbox_addr = "0xFF"
        block_time = 2
        seq_window_size = 3600
        max_sequencer_drift = 600
        hardforks = { canyon_time = 0, karst_time = 1783526401, keep_karst_upgrade_gas = true }
        optimism = { eip1559_elasticity = 6, eip1559_denominator = 50, eip1559_denominator_canyon = 250 }
        alt_da = { da_challenge_contract_address = "0xDA", da_commitment_type = "GenericCommitment" }
        addresses = { OptimismPortalProxy = "0xAB", SystemConfigProxy = "0xCD" }

        [genesis]
        l2_time = 1686068903 # a comment
        l1 = { hash = "0x11", number = 17 }
        l2 = { hash = "0x22", number = 3 }
        system_config = { batcherAddress = "0xEF", overhead = "0x33", scalar = "0x44", gasLimit = 30, operatorFeeScalar = 255 }
        """;

    private const string Expected = $$"""
        {
          "signer": "{{Signer}}",
          "genesis": {
            "l1": { "hash": "0x11", "number": 17 }, "l2": { "hash": "0x22", "number": 3 }, "l2_time": 1686068903,
            "system_config": {
              "batcherAddr": "0xef", "overhead": "0x33", "scalar": "0x44", "gasLimit": 30, "eip1559Params": "0x0000000000000000",
              "operatorFeeParams": "0x0000000000000000000000000000000000000000000000ff0000000000000000",
              "minBaseFee": 0, "daFootprintGasScalar": 0
            }
          },
          "block_time": 2, "max_sequencer_drift": 600, "seq_window_size": 3600, "channel_timeout": 300,
          "l1_chain_id": 1, "l2_chain_id": 5,
          "regolith_time": 0, "canyon_time": 0, "karst_time": 1783526401, "keep_karst_upgrade_gas": true,
          "batch_inbox_address": "0xff", "deposit_contract_address": "0xab", "l1_system_config_address": "0xcd",
          "protocol_versions_address": "0x8062abc286f5e7d9428a0ccb9abd71e50d93b935",
          "chain_op_config": { "eip1559Elasticity": 6, "eip1559Denominator": 50, "eip1559DenominatorCanyon": 250 },
          "alt_da": { "da_challenge_contract_address": "0xda", "da_commitment_type": "GenericCommitment" }
        }
        """;

    private readonly TempDirectory _temp = new();

    public SuperchainRegistryScriptTests()
    {
        Write("chains.txt", Previous);
        Write("registry/superchain/configs/mainnet/superchain.toml", "l1.chain_id = 1");
        Write("registry/superchain/configs/mainnet/one.toml", Chain);
        Write("registry/superchain/configs/sepolia/superchain.toml", "l1.chain_id = 11155111");
        Write("registry/superchain/configs/sepolia-devnets/two.toml", Chain);
        Write(Addresses, $$"""{ "5": { "UnsafeBlockSigner": "{{Signer}}" } }""");
    }

    private string Output => File.ReadAllText(_temp["chains.txt"]);

    [Fact]
    public async Task Script_writes_the_commit_and_the_chains_and_keeps_a_chain_that_left_the_registry()
    {
        string commit = await CommitAsync();

        (int exitCode, string changes) = await RunScriptAsync();

        Assert.True(exitCode == 0, changes);
        Assert.StartsWith("gone-mainnet: removed\none-mainnet: removed, signer, ", changes, StringComparison.Ordinal);
        string first = Output;
        string[][] chains = [.. first.Trim().Split('\n').Where(static l => l[0] != '#').Select(static l => l.Split(' ', 2))];
        Assert.Contains($"superchain-registry at {commit}, MIT License", first, StringComparison.Ordinal);
        Assert.Equal(["gone-mainnet", "one-mainnet"], chains.Select(static c => c[0]));
        Assert.Equal("""{"removed":true,"signer":"0x01","l2_chain_id":7}""", chains[0][1]);
        Assert.Equal(JsonNode.Parse(Expected)!.ToJsonString(), chains[1][1]);
        Assert.Equal((0, ""), await RunScriptAsync());
        Assert.Equal(first, Output);
    }

    [Theory]
    [InlineData(false, "has uncommitted changes")]
    [InlineData(true, "one-mainnet has no UnsafeBlockSigner")]
    public async Task Script_writes_nothing_for_a_modified_checkout_or_a_chain_without_a_signer(bool isCommitted, string error)
    {
        await CommitAsync();
        Write(Addresses, "{}");
        if (isCommitted) await CommitAsync();

        (int exitCode, string output) = await RunScriptAsync();

        Assert.Equal((1, Previous), (exitCode, Output));
        Assert.Contains(error, output, StringComparison.Ordinal);
    }

    public void Dispose() => _temp.Dispose();

    private void Write(string path, string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(_temp[path])!);
        File.WriteAllText(_temp[path], text);
    }

    private async Task<(int ExitCode, string Output)> RunScriptAsync() => await JsEnvironment.RunAsync(
        "node", ["generate.mjs", _temp["registry"], _temp["chains.txt"]], await JsEnvironment.RequireToolAsync("registry"));

    private async Task<string> CommitAsync()
    {
        await GitAsync("init");
        await GitAsync("add", ".");
        await GitAsync(
            "-c", "user.name=Test", "-c", "user.email=test@example.org", "commit", "--no-gpg-sign", "--message", "Add chains");
        return await GitAsync("rev-parse", "HEAD");
    }

    private async Task<string> GitAsync(params string[] arguments)
    {
        (int exitCode, string output) = await JsEnvironment.RunAsync("git", arguments, _temp["registry"]);
        Assert.True(exitCode == 0, output);
        return output.Trim();
    }
}
