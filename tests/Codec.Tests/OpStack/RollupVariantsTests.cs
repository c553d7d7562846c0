using System.Text;
using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Codec.Tests.OpStack;

/// <summary>Rollup configurations of chains that run a modified OP Stack.</summary>
public class RollupVariantsTests
{
    private const ulong OpBnbGenesis = 1_691_753_723, Volta = 1_745_204_400, Fourier = 1_767_754_800;

    [Theory]
    [InlineData(53_450_677ul, Volta)]   // the last block with a one-second interval
    [InlineData(53_450_678ul, Volta)]
    [InlineData(53_450_679ul, Volta + 1)]
    [InlineData(98_551_477ul, Fourier)]
    [InlineData(98_551_480ul, Fourier)]
    [InlineData(98_551_481ul, Fourier + 1)]
    public void OpBNB_block_time_decreases_at_its_own_hardforks(ulong number, ulong time)
    {
        JsonObject json = OpBnb();
        json["volta_time"] = Volta;
        json["fourier_time"] = Fourier;
        ChainSpec chain = Read(json);

        Assert.Equal(time, chain.TimestampOf(number));
        Assert.Equal([new(0, 1_000), new(53_450_677, 500), new BlockTime(98_551_477, 250)], chain.BlockTimes.ToArray());
        Assert.Equal(RollupConfig.Write(chain), RollupConfig.Write(Read(JsonNode.Parse(RollupConfig.Write(chain))!)));
    }

    [Fact]
    public void OpBNB_hardfork_active_at_genesis_sets_the_initial_block_time()
    {
        JsonObject json = OpBnb();
        json["volta_time"] = 0;
        Assert.Equal([new BlockTime(0, 500)], Read(json).BlockTimes.ToArray());
        json["fourier_time"] = OpBnbGenesis;
        Assert.Equal([new BlockTime(0, 250)], Read(json).BlockTimes.ToArray());
    }

    [Fact]
    public void Explicit_block_times_override_hardfork_block_times()
    {
        JsonObject json = OpBnb();
        json["volta_time"] = Volta;
        json["opsync_block_times"] = new JsonArray(new JsonObject { ["from_number"] = 7, ["milliseconds"] = 100 });
        Assert.Equal([new(0, 1_000), new BlockTime(7, 100)], Read(json).BlockTimes.ToArray());
    }

    [Fact]
    public void Activation_time_that_matches_no_block_is_rejected()
    {
        JsonObject json = OpBnb();
        json["block_time"] = 2;
        json["volta_time"] = OpBnbGenesis + 3;
        Assert.StartsWith($"volta_time: no block has the time {OpBnbGenesis + 3}", Refuse(json), StringComparison.Ordinal);
    }

    [Fact]
    public void Mantle_payload_version_jumps_from_V1_to_V4_at_Skadi()
    {
        JsonObject json = Devnet();
        foreach (Fork fork in Enum.GetValues<Fork>()) json.Remove(RollupConfig.KeyOf(fork));
        json.Remove(RollupConfig.InteropKey);
        json["mantle_skadi_time"] = 1_797_610_000;
        foreach (string key in
            (string[])["canyon", "delta", "ecotone", "fjord", "granite", "holocene", "isthmus", "jovian", "mantle_arsia"])
            json[key + "_time"] = 1_797_611_000;
        ChainSpec chain = Read(json);

        Assert.Equal(PayloadVersion.V1, chain.VersionAt(1_797_609_999));
        Assert.Equal(PayloadVersion.V4, chain.VersionAt(1_797_610_000));
        Assert.Equal(1_797_611_000ul, chain.Forks[Fork.Jovian]);
    }

    [Theory]
    [InlineData(-10, 0)]   // from genesis on
    [InlineData(0, 0)]
    [InlineData(14, 7)]
    [InlineData(15, 8)]    // not on the two-second grid, so the next slot applies
    [InlineData(16, 8)]
    public void Base_produces_five_blocks_per_second_from_the_first_Denim_slot(int denim, int first)
    {
        JsonObject json = Base(denim);
        ChainSpec chain = Read(json);

        Assert.Equal((ulong)first, chain.FirstDenimBlock);
        BlockTime fast = new((ulong)first, 200);
        Assert.Equal(first == 0 ? [fast] : [new(0, 2_000), fast], chain.BlockTimes.ToArray());
        AssertIsWrittenAndReadBack(chain);
        Assert.DoesNotContain("opsync_block_times", Encoding.UTF8.GetString(RollupConfig.Write(chain)), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(8, 200)]    // as listed in configs that predate support for the "base" key
    [InlineData(0, 2_000)]  // the config explicitly keeps the block time
    public void Explicit_block_times_override_Denim_on_Base(int number, int milliseconds)
    {
        JsonObject json = Base(15);
        json["opsync_block_times"] = new JsonArray(new JsonObject { ["from_number"] = number, ["milliseconds"] = milliseconds });
        ChainSpec chain = Read(json);

        BlockTime listed = new((ulong)number, (ulong)milliseconds);
        Assert.Equal(number == 0 ? [listed] : [new(0, 2_000), listed], chain.BlockTimes.ToArray());
        Assert.Equal(8ul, chain.FirstDenimBlock);
        AssertIsWrittenAndReadBack(chain);
    }

    [Theory]
    [InlineData("""{ "azul": 5, "everest": 6 }""", null)]
    [InlineData("""{ "denim": null }""", null)]
    [InlineData("null", null)]
    [InlineData("5", "base: must be an object")]
    [InlineData("""{ "denim": "soon" }""", "base.denim: must be a whole number, not negative")]
    [InlineData("""{ "denim": 1, "denim": 2 }""", "base.denim")]
    public void Base_without_Denim_has_two_second_blocks_and_invalid_values_are_named(string forks, string? error)
    {
        JsonObject file = Base(15);
        string json = file.ToJsonString().Replace(file["base"]!.ToJsonString(), forks, StringComparison.Ordinal);
        if (error is null) Assert.Equal((null, 1), (Read(json).FirstDenimBlock, Read(json).BlockTimes.Length));
        else Assert.StartsWith(error, Refuse(json), StringComparison.Ordinal);
    }

    private static void AssertIsWrittenAndReadBack(ChainSpec chain)
    {
        ChainSpec again = Read(Encoding.UTF8.GetString(RollupConfig.Write(chain)));
        Assert.Equal((chain.DenimTime, chain.FirstDenimBlock), (again.DenimTime, again.FirstDenimBlock));
        Assert.Equal(chain.BlockTimes.ToArray(), again.BlockTimes.ToArray());
    }

    private const ulong BaseGenesis = 1_797_609_000;

    /// <summary>The devnet as a Base chain, with Denim the given number of seconds after genesis.</summary>
    private static JsonObject Base(int denim)
    {
        JsonObject json = Devnet();
        json["genesis"]!["l2_time"] = BaseGenesis;
        json["base"] = new JsonObject { ["azul"] = 5, ["denim"] = BaseGenesis + (ulong)denim };
        return json;
    }

    private static JsonObject Devnet() => JsonNode.Parse(DevnetChain.Rollup)!.AsObject();

    /// <summary>The devnet with the genesis and the forks of opBNB.</summary>
    private static JsonObject OpBnb()
    {
        JsonObject json = Devnet();
        json["genesis"]!["l2_time"] = OpBnbGenesis;
        json["block_time"] = 1;
        return json;
    }

    private static ChainSpec Read(JsonNode json) => Read(json.ToJsonString());

    private static ChainSpec Read(string json)
    {
        Assert.True(RollupConfig.TryRead(Encoding.UTF8.GetBytes(json), out ChainSpec? chain, out string? error), error);
        return chain;
    }

    private static string Refuse(JsonNode json) => Refuse(json.ToJsonString());

    private static string Refuse(string json)
    {
        Assert.False(RollupConfig.TryRead(Encoding.UTF8.GetBytes(json), out _, out string? error));
        return error;
    }
}
