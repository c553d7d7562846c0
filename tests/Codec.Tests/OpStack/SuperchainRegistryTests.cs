using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Codec.Tests.OpStack;

/// <summary>Built-in chains, identified by their op-node network names.</summary>
public class SuperchainRegistryTests
{
    /// <summary>Keys that may be present in only one of the devnet's and a chain's config.</summary>
    private static readonly string[] Optional =
        ["pectra_blob_schedule_time", "alt_da", "base", "keep_karst_upgrade_gas", .. RollupConfig.OptionalKeys];

    /// <summary>System config keys that only op-node writes. Base has its own node software.</summary>
    private static readonly string[] OfOpNode = ["eip1559Params", "operatorFeeParams", "minBaseFee", "daFootprintGasScalar"];

    public static TheoryData<string> Names => [.. SuperchainRegistry.Names];

    [Theory]
    [MemberData(nameof(Names))]
    public void Each_rollup_config_has_the_json_keys_of_op_node_and_a_unique_chain_id_and_genesis(string name)
    {
        Assert.True(SuperchainRegistry.TryGet(name, out ChainSpec? chain, out ReadOnlyMemory<byte> rollup));

        JsonObject real = JsonNode.Parse(DevnetChain.Rollup)!.AsObject(), ours = JsonNode.Parse(rollup.Span)!.AsObject();
        Assert.Equal(Keys(real), Keys(ours));
        Assert.Equal(Keys(real["genesis"]!), Keys(ours["genesis"]!));
        JsonNode system = ours["genesis"]!["system_config"]!;
        Assert.Equal(Keys(real["genesis"]!["system_config"]!).Except(ours.ContainsKey("base") ? OfOpNode : []), Keys(system));
        Assert.Equal(Keys(real["chain_op_config"]!), Keys(ours["chain_op_config"]!));
        Assert.Single(SuperchainRegistry.Names, other => SuperchainRegistry.TryGet(other, out ChainSpec? c, out _)
            && (c.ChainId == chain.ChainId || c.Genesis.Hash == chain.Genesis.Hash));
    }

    [Theory]
    [InlineData("op-mainnet", 10ul, 2_000ul, 1_746_806_401ul, 1_799_683_201ul)]
    [InlineData("op-sepolia", 11_155_420ul, 2_000ul, 1_744_905_600ul, 1_796_918_401ul)]
    [InlineData("unichain-mainnet", 130ul, 1_000ul, 1_746_806_401ul, 1_799_683_201ul)]
    [InlineData("ink-sepolia", 763373ul, 1_000ul, 1_744_905_600ul, 1_796_918_401ul)]
    [InlineData("soneium-minato-sepolia", 1946ul, 2_000ul, 1_744_905_600ul, 1_796_918_401ul)]
    [InlineData("worldchain-mainnet", 480ul, 2_000ul, 1_764_072_000ul, null)]
    [InlineData("celo-mainnet", 42220ul, 1_000ul, 1_752_073_200ul, null)]
    [InlineData("redstone-mainnet", 690ul, 2_000ul, null, null)]
    [InlineData("fraxtal-mainnet", 252ul, 2_000ul, 1_755_716_401ul, null)]
    [InlineData("giwa-sepolia", 91_342ul, 1_000ul, 1_753_349_700ul, null)]
    public void Chain_has_the_expected_id_block_time_and_hardforks(
        string name, ulong id, ulong milliseconds, ulong? isthmus, ulong? lagoon)
    {
        Assert.True(SuperchainRegistry.TryGet(name, out ChainSpec? chain, out _));
        Assert.Equal(id, chain.ChainId);
        Assert.Equal([new BlockTime(chain.Genesis.Number, milliseconds)], chain.BlockTimes.ToArray());
        Assert.Equal(isthmus, chain.Forks[Fork.Isthmus]);
        Assert.Equal(lagoon, chain.Forks[Fork.Lagoon]);
    }

    [Fact]
    public void Bob_activates_Karst_at_the_time_in_its_node_guide()
    {
        Assert.True(SuperchainRegistry.TryGet("bob-mainnet", out ChainSpec? chain, out _));
        Assert.Equal((Fork.Jovian, Fork.Karst), (chain.ForkAt(1_790_179_200), chain.ForkAt(1_790_179_201)));
    }

    /// <summary>A chain with a known signer can be followed immediately.</summary>
    [Theory]
    [MemberData(nameof(Names))]
    public void Every_built_in_chain_has_a_signer(string name)
    {
        Assert.True(SuperchainRegistry.TryGet(name, out ChainSpec? chain, out _));
        Assert.NotNull(Networks.SignerOf(chain.ChainId));
    }

    [Theory]
    [InlineData(11_155_420ul, "0xF881BF0FFC2B77adBf0cA2784aE038D78dc1853f")]   // OP Sepolia
    [InlineData(1_868ul, "0x3cDacd9da979ab023a9f2D16C42AFA062CCF33F5")]        // Soneium
    [InlineData(1_875ul, "0xBfea0b467A57Aa8516204E3aa057c8f583371476")]        // Whitechain
    [InlineData(8_453ul, "0xAf6E19BE0F9cE7f8afd49a1824851023A8249e8a")]        // Base, from the additions
    public void Chain_has_the_expected_signer(ulong chainId, string signer) =>
        Assert.Equal(signer, $"{Networks.SignerOf(chainId)}", ignoreCase: true);

    [Theory]
    [InlineData("unichain", "unichain-mainnet")]
    [InlineData("op", "op-mainnet")]
    [InlineData("base", "base-mainnet")]
    [InlineData("ink-sepolia", "ink-sepolia")]
    [InlineData("nothing", "nothing")]
    public void Short_name_resolves_to_the_mainnet(string name, string expected) =>
        Assert.Equal(expected, SuperchainRegistry.FullName(name));

    [Fact]
    public void TryGet_does_not_find_a_chain_by_its_short_name() => Assert.False(SuperchainRegistry.TryGet("base", out _, out _));

    [Fact]
    public void Base_hardforks_use_the_format_of_Base_nodes()
    {
        Assert.True(SuperchainRegistry.TryGet("base-mainnet", out _, out ReadOnlyMemory<byte> rollup));
        Assert.Equal(
            """{"azul":1779991200,"beryl":1782410400,"cobalt":1790791200,"denim":1793901600}""",
            JsonNode.Parse(rollup.Span)!["base"]!.ToJsonString());
    }

    /// <summary>Per op-node v1.21.0 and the registry, no other chains have these settings.</summary>
    [Fact]
    public void Lagoon_and_Karst_upgrade_gas_are_set_for_exactly_the_expected_chains()
    {
        string[] lagoon =
        [
            "ink-mainnet", "ink-sepolia", "op-mainnet", "op-sepolia",
            "soneium-mainnet", "soneium-minato-sepolia", "unichain-mainnet", "unichain-sepolia",
        ];
        string[] gas = [.. lagoon, "lisk-sepolia", "metal-sepolia", "mode-sepolia", "zora-sepolia"];
        Assert.Equal(lagoon, Having("lagoon_time"));
        Assert.Equal(gas.Order(StringComparer.Ordinal), Having("keep_karst_upgrade_gas"));

        static IEnumerable<string> Having(string key) => SuperchainRegistry.Names.Order(StringComparer.Ordinal)
            .Where(name => SuperchainRegistry.TryGet(name, out _, out ReadOnlyMemory<byte> rollup)
                && JsonNode.Parse(rollup.Span)![key] is not null);
    }

    /// <summary>After the registry copy is refreshed, additions that it already contains should be removed.</summary>
    [Fact]
    public void SuperchainAdditions_file_repeats_no_value_of_the_SuperchainRegistry_file()
    {
        Dictionary<string, JsonObject> copied = Read("SuperchainRegistry.txt"), added = Read("SuperchainAdditions.txt");
        Assert.All(added, one => Assert.All(one.Value, pair => Assert.False(
            copied.GetValueOrDefault(one.Key)?[pair.Key] is { } known && JsonNode.DeepEquals(known, pair.Value),
            $"{one.Key} has this {pair.Key} in SuperchainRegistry.txt too: take it out of SuperchainAdditions.txt.")));

        static Dictionary<string, JsonObject> Read(string file) =>
            File.ReadLines(RepositoryRoot.Combine("src", "Codec", "OpStack", file)).Where(static l => l.Length > 0 && l[0] != '#')
                .Select(static l => l.Split(' ', 2)).ToDictionary(static l => l[0], static l => JsonNode.Parse(l[1])!.AsObject());
    }

    [Theory]
    [InlineData("lisk-mainnet", true)]
    [InlineData("lyra-mainnet", true)]
    [InlineData("op-mainnet", false)]
    [InlineData("base-mainnet", false)]
    public void Network_is_marked_as_removed_if_it_is_no_longer_maintained(string name, bool isRemoved) =>
        Assert.Equal(isRemoved, SuperchainRegistry.IsRemovedFromRegistry(name));

    private static IEnumerable<string> Keys(JsonNode json) =>
        json.AsObject().Select(static p => p.Key).Except(Optional).Order(StringComparer.Ordinal);
}
