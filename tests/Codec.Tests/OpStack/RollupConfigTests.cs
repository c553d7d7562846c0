using System.Text;
using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using Xunit;

namespace OpSync.Codec.Tests.OpStack;

public class RollupConfigTests
{
    // Shaped like an optimism_rollupConfig response, including keys that are unused here.
    private const string Example = """
        {
          "genesis": {
            "l1": { "hash": "0x438335a20d98863a4c0c97999eb2481921ccd28553eac6f913af7c12aec04108", "number": 17422590 },
            "l2": { "hash": "0xdbf6a80fef073de06add9b0d14026d6e5a86c85f6d102c36d3d8e9cf89c2afd3", "number": 105235063 },
            "l2_time": 1686068903,
            "system_config": {
              "batcherAddr": "0x6887246668a3b87f54deb3b94ba47a6f63f32985",
              "overhead": "0x00000000000000000000000000000000000000000000000000000000000000bc",
              "scalar": "0x00000000000000000000000000000000000000000000000000000000000a6fe0",
              "gasLimit": 30000000,
              "eip1559Params": "0x0000000000000000",
              "operatorFeeParams": "0x0000000000000000000000000000000000000000000000000000000000000000"
            }
          },
          "block_time": 2,
          "max_sequencer_drift": 600,
          "seq_window_size": 3600,
          "channel_timeout": 300,
          "l1_chain_id": 1,
          "l2_chain_id": 10,
          "regolith_time": 0,
          "canyon_time": 1704992401,
          "delta_time": 1708560000,
          "ecotone_time": 1710374401,
          "fjord_time": 1720627201,
          "granite_time": 1726070401,
          "holocene_time": 1736445601,
          "isthmus_time": 1746806401,
          "jovian_time": null,
          "batch_inbox_address": "0xff00000000000000000000000000000000000010",
          "deposit_contract_address": "0xbeb5fc579115071764c7423a4f12edde41f106ed",
          "l1_system_config_address": "0x229047fed2591dbec1ef1118d64f7af3db9eb290",
          "protocol_versions_address": "0x8062abc286f5e7d9428a0ccb9abd71e50d93b935",
          "chain_op_config": { "eip1559Elasticity": "0x6", "eip1559Denominator": "0x32", "eip1559DenominatorCanyon": "0xfa" }
        }
        """;

    /// <summary>
    /// kona-node and base-consensus write a chain name instead of an ID. The genesis block identifies the chain.
    /// </summary>
    [Theory]
    [InlineData("base-mainnet", "base", 8453)]
    [InlineData("base-sepolia", "base-sepolia", 84532)]
    [InlineData("unichain-mainnet", "unichain", 130)]
    public void Chain_name_is_accepted_in_place_of_the_chain_id(string network, string name, ulong id)
    {
        Assert.True(SuperchainRegistry.TryGet(network, out ChainSpec? known, out ReadOnlyMemory<byte> rollup));
        JsonNode file = JsonNode.Parse(rollup.Span)!;
        file["l2_chain_id"] = name;
        Assert.Equal((id, known.Genesis), (Read(file.ToJsonString()).ChainId, known.Genesis));
        string named = Example.Replace("_id\": 10", "_id\": \"optimism\"", StringComparison.Ordinal);
        Assert.Equal(10UL, Read(named).ChainId);
        file["genesis"]!["l2"]!["hash"] = default(Hash32).ToString();
        Assert.False(RollupConfig.TryRead(Encoding.UTF8.GetBytes(file.ToJsonString()), out _, out string? error));
        Assert.Contains($"'{name}' is not a known chain name", error, StringComparison.Ordinal);
    }

    [Fact]
    public void Op_node_config_file_is_parsed()
    {
        ChainSpec chain = Read(Example);
        Assert.Equal(10ul, chain.ChainId);
        Assert.Equal(Networks.OpMainnet.Genesis, chain.Genesis);
        Assert.Equal(Networks.OpMainnet.L1Genesis, chain.L1Genesis);
        Assert.Equal(Networks.OpMainnet.GenesisTime, chain.GenesisTime);
        Assert.Equal([new BlockTime(105_235_063, 2_000)], chain.BlockTimes.ToArray());
        for (Fork fork = Fork.Bedrock; fork <= Fork.Isthmus; fork++)
            Assert.Equal(Networks.OpMainnet.Forks[fork], chain.Forks[fork]);
        Assert.Null(chain.Forks[Fork.Jovian]);
        Assert.Null(chain.Forks[Fork.Karst]);
    }

    [Theory]
    [InlineData("\"karst_time\": 1783526401, \"lagoon_time\": 1799683201", 1_799_683_201ul)]
    [InlineData("\"karst_time\": 1783526401, \"interop_time\": 1799683201", 1_799_683_201ul)]
    [InlineData("\"karst_time\": 1783526401, \"lagoon_time\": 1799683201, \"interop_time\": 1799683201", 1_799_683_201ul)]
    // op-node also prefers the new key
    [InlineData("\"karst_time\": 1783526401, \"lagoon_time\": 1799683201, \"interop_time\": 1783526402", 1_799_683_201ul)]
    // older than Karst, and the file is still read
    [InlineData("\"karst_time\": 1783526401, \"interop_time\": 1783526400", null)]
    [InlineData("\"interop_time\": 1799683201", null)]
    [InlineData("\"interop_time\": 0", null)]
    public void Lagoon_is_read_from_lagoon_time_or_else_from_an_interop_time_not_before_Karst(string keys, ulong? expected)
    {
        string json = Example.Replace(
            "\"jovian_time\": null",
            $"\"jovian_time\": {(keys.Contains("karst", StringComparison.Ordinal) ? "1764691201" : "null")}, {keys}",
            StringComparison.Ordinal);
        Assert.Equal(expected, Read(json).Forks[Fork.Lagoon]);
    }

    [Fact]
    public void Lagoon_is_written_as_lagoon_time_not_interop_time()
    {
        string json = Encoding.UTF8.GetString(RollupConfig.Write(Networks.OpMainnet));
        Assert.Contains("\"lagoon_time\": 1799683201", json, StringComparison.Ordinal);
        Assert.DoesNotContain(RollupConfig.InteropKey, json, StringComparison.Ordinal);
    }

    [Fact]
    public void Key_of_each_hardfork_matches_the_written_key()
    {
        string json = Encoding.UTF8.GetString(RollupConfig.Write(Networks.OpMainnet));
        for (Fork fork = Fork.Regolith; (int)fork < ForkSchedule.Count; fork++)
            Assert.Contains($"\"{RollupConfig.KeyOf(fork)}\": {Networks.OpMainnet.Forks[fork]}", json, StringComparison.Ordinal);
    }

    [Fact]
    public void Chain_is_written_and_read_back()
    {
        BlockId genesis = new(100, Hash32.Parse(new string('a', 64)));
        ForkSchedule forks = ForkSchedule.FromGenesis(Fork.Ecotone);
        ChainSpec[] chains =
        [
            Networks.OpMainnet,
            Networks.OpSepolia,
            new(7, genesis, 50, genesis, forks, new BlockTime(100, 3_000), new BlockTime(200, 750)),
            new(7, genesis, 50, genesis, forks, new BlockTime(100, 250)),
        ];
        foreach (ChainSpec chain in chains)
        {
            ChainSpec read = Read(Encoding.UTF8.GetString(RollupConfig.Write(chain)));
            Assert.Equal(chain.ChainId, read.ChainId);
            Assert.Equal(chain.Genesis, read.Genesis);
            Assert.Equal(chain.GenesisTime, read.GenesisTime);
            Assert.Equal(chain.L1Genesis, read.L1Genesis);
            Assert.Equal(chain.Forks, read.Forks);
            Assert.Equal(chain.BlockTimes.ToArray(), read.BlockTimes.ToArray());
        }
    }

    [Theory]
    [InlineData("\"l2_chain_id\": 10,", "", "l2_chain_id")]
    [InlineData("\"l2_chain_id\": 10", "\"l2_chain_id\": 0", "l2_chain_id")]
    [InlineData("\"l2_chain_id\": 10", "\"l2_chain_id\": -1", "l2_chain_id")]
    [InlineData("\"l2_chain_id\": 10", "\"l2_chain_id\": -1", "l2_chain_id: must be a whole number, not negative")]
    [InlineData(
        "\"l2_time\": 1686068903", "\"l2_time\": 1686068903000",
        "genesis.l2_time: 1686068903000 is beyond the year 5000; it is a number of seconds, not milliseconds")]
    [InlineData("\"block_time\": 2", "\"block_time\": 2, \"opsync_block_times\": 5", "opsync_block_times: must be a list")]
    [InlineData(
        "\"block_time\": 2", "\"block_time\": 2, \"opsync_block_times\": [5]", "opsync_block_times[0]: must be an object")]
    [InlineData(
        "\"hash\": \"0x438335a20d98863a4c0c97999eb2481921ccd28553eac6f913af7c12aec04108\"",
        "\"hash\": 5", "genesis.l1.hash: must be a string")]
    [InlineData("\"block_time\": 2", "\"block_time\": 0", "block_time")]
    [InlineData("\"block_time\": 2", "\"block_time\": 2, \"block_time\": 1", "block_time")]
    [InlineData("\"block_time\": 2", "\"block_time\": 18446744073709551615", "block_time")]
    [InlineData("\"l2_time\": 1686068903,", "", "genesis.l2_time")]
    [InlineData("0xdbf6a8", "0xzbf6a8", "genesis.l2.hash")]
    [InlineData("0x438335", "0x4383", "genesis.l1.hash")]
    [InlineData("\"number\": 105235063", "\"number\": null", "genesis.l2.number")]
    [InlineData("\"genesis\":", "\"genesys\":", "genesis")]
    [InlineData("\"ecotone_time\": 1710374401", "\"ecotone_time\": 5", "Ecotone")]
    [InlineData("\"delta_time\": 1708560000,", "", "Delta")]
    [InlineData(
        "\"block_time\": 2", "\"block_time\": 2, \"opsync_block_times\": [{\"from_number\": 5, \"milliseconds\": 1}]",
        "opsync_block_times")]
    [InlineData("\"block_time\": 2", "\"block_time\": 2, \"opsync_block_times\": [{\"from_number\": 5}]", "opsync_block_times")]
    [InlineData("\"block_time\": 2", "\"block_time\": 2, \"opsync_block_times\": [null]", "opsync_block_times")]
    [InlineData(
        "\"block_time\": 2",
        "\"block_time\": 2, \"opsync_block_times\": [{\"from_number\": 105235063, \"milliseconds\": 4294967295001}]",
        "opsync_block_times")]
    [InlineData(
        "\"block_time\": 2",
        "\"block_time\": 2, \"opsync_block_times\": [{\"from_number\": 5, \"milliseconds\": "
            + "1}, {\"from_number\": 105235063, \"milliseconds\": 1}]",
        "opsync_block_times")]
    [InlineData(
        "\"block_time\": 2",
        "\"block_time\": 2, \"opsync_block_times\": [{\"from_number\": 105235063, \"milliseconds\": "
            + "1}, {\"from_number\": 105235063, \"milliseconds\": 1}]",
        "opsync_block_times")]
    public void Invalid_config_is_rejected_with_an_error_that_names_the_field_or_hardfork(string good, string bad, string named)
    {
        Assert.Contains(good, Example, StringComparison.Ordinal);
        string json = Example.Replace(good, bad, StringComparison.Ordinal);
        Assert.False(RollupConfig.TryRead(Encoding.UTF8.GetBytes(json), out ChainSpec? chain, out string? error));
        Assert.Null(chain);
        Assert.Contains(named, error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("")]
    [InlineData("null")]
    [InlineData("[]")]
    [InlineData("{")]
    [InlineData("not json")]
    public void Input_that_is_not_a_json_object_is_rejected(string json)
    {
        Assert.False(RollupConfig.TryRead(Encoding.UTF8.GetBytes(json), out _, out string? error));
        Assert.NotEmpty(error);
    }

    [Fact]
    public void File_over_the_size_limit_is_rejected_without_parsing()
    {
        Assert.False(RollupConfig.TryRead(new byte[RollupConfig.SizeMax + 1], out _, out string? error));
        Assert.Contains(RollupConfig.SizeMax.ToString(), error, StringComparison.Ordinal);
    }

    [Fact]
    public void Every_truncation_is_rejected()
    {
        byte[] json = Encoding.UTF8.GetBytes(Example);
        for (int length = 0; length < json.Length; length++)
            Assert.False(RollupConfig.TryRead(json.AsSpan(0, length), out _, out _));
    }

    private static ChainSpec Read(string json)
    {
        Assert.True(RollupConfig.TryRead(Encoding.UTF8.GetBytes(json), out ChainSpec? chain, out string? error), error);
        return chain;
    }

    [Fact]
    public void Alt_da_windows_are_kept_apart_from_the_batch_window()
    {
        const string window = "\"seq_window_size\": 3600";
        const string altDa = """, "alt_da": { "da_challenge_window": 900, "da_resolve_window": 600 }""";
        string json = Encoding.UTF8.GetString(RollupConfig.Write(Networks.OpMainnet));
        ChainSpec chain = Read(json.Replace(window, window + altDa, StringComparison.Ordinal));
        Assert.Equal((3_600UL, 1_500UL), (chain.BatchWindow, chain.AltDaWindow));
    }

    [Theory]
    [InlineData("3600", null, 3_600)]
    [InlineData("12", null, 12)]
    [InlineData("12", """{"da_challenge_window":3600,"da_resolve_window":1800}""", 5_400)]
    [InlineData("\"many\"", "1.5", 3_600)]   // no reason to reject the file
    public void Sequencing_window_is_the_longer_of_the_L1_and_alt_da_windows(string size, string? outside, int expected)
    {
        const string before = "\"seq_window_size\": 3600";
        string after = $"\"seq_window_size\": {size}" + (outside is null ? "" : $", \"alt_da\": {outside}");
        string json = System.Text.Encoding.UTF8.GetString(RollupConfig.Write(Networks.OpMainnet))
            .Replace(before, after, StringComparison.Ordinal);
        Assert.Contains(after, json, StringComparison.Ordinal);
        byte[] bytes = System.Text.Encoding.UTF8.GetBytes(json);
        Assert.True(RollupConfig.TryRead(bytes, out ChainSpec? chain, out string? error), error);
        Assert.Equal((ulong)expected, chain.SequencingWindow);
    }
}
