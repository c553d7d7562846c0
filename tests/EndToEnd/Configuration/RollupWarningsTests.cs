using System.Text;
using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.Hosting.Configuration;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Configuration;

/// <summary>What is told of a rollup file that can be read and may be wrong all the same.</summary>
public sealed class RollupWarningsTests
{
    private static readonly string Rollup = RepositoryRoot.Combine("tests", "Vectors", "devnet", "rollup.json");

    [Fact]
    public void Known_fork_without_a_time_is_named() => Assert.Equal(
        ["No time is set for Karst, Lagoon. If the chain has planned it, add karst_time, lagoon_time; if not, null says so."],
        Notes(json => Remove(json, "karst_time", "interop_time")));

    [Fact]
    public void Fork_that_changes_the_payload_is_named_with_what_follows() => Assert.EndsWith(
        "Without it, blocks from Isthmus on are refused.",
        Assert.Single(Notes(json => Remove(json, "isthmus_time", "jovian_time", "karst_time", "interop_time"))),
        StringComparison.Ordinal);

    [Fact]
    public void Null_says_that_no_time_is_meant() => Assert.Empty(Notes(json =>
    {
        Remove(json, "karst_time", "interop_time");
        json["karst_time"] = json["lagoon_time"] = null;
    }));

    /// <summary>op-node leaves out what its chain does not plan.</summary>
    [Fact]
    public void What_an_op_node_tells_needs_no_note()
    {
        JsonObject json = JsonNode.Parse(File.ReadAllText(Rollup))!.AsObject();
        Remove(json, "karst_time", "interop_time");
        byte[] told = Encoding.UTF8.GetBytes(json.ToJsonString());
        Assert.True(RollupConfig.TryRead(told, out ChainSpec? chain, out _));
        Assert.Empty(RollupWarnings.Find(RollupWarnings.NameUnplanned(told, chain), chain));
    }

    [Fact]
    public void Key_that_resembles_a_known_one_is_named()
    {
        string[] notes = Notes(json => Rename(json, "interop_time", "lagon_time"));
        Assert.Equal("'lagon_time' is no known key and is ignored. Did you mean 'lagoon_time'?", notes[0]);
        Assert.StartsWith("No time is set for Lagoon.", notes[1], StringComparison.Ordinal);
    }

    [Fact]
    public void Other_keys_that_op_node_and_its_relatives_read_resemble_none() => Assert.Empty(Notes(json =>
    {
        Rename(json, "interop_time", "lagoon_time");
        foreach (string key in (string[])[
            "alt_da", "superchain_config_address", "pectra_blob_schedule_time", "volta_time", "mantle_skadi_time", "cel2_time"
        ])
            json[key] = 1;
    }));

    [Fact]
    public void Fork_that_nobody_here_knows_is_named()
    {
        string note = Assert.Single(Notes(json =>
        {
            Rename(json, "interop_time", "lagoon_time");
            json["grand_opening_time"] = 1_797_610_999;
        }));
        Assert.Equal(
            "grand_opening_time: no fork that OpSync knows. If it changes blocks, those from then on are refused.", note);
    }

    [Fact]
    public void Relatives_are_not_asked_for_forks_that_they_do_not_have() => Assert.Empty(Notes(json =>
    {
        Remove(json, "isthmus_time", "jovian_time", "karst_time", "interop_time");
        json["volta_time"] = 1_797_610_993;
    }));

    [Theory]
    [InlineData(8453, null, true)]
    [InlineData(84532, """{ "azul": 1 }""", true)]
    [InlineData(902, """{ "azul": 1 }""", true)]
    [InlineData(902, """{ "denim": null }""", false)]
    [InlineData(8453, """{ "denim": 1797611999 }""", false)]
    [InlineData(902, null, false)]
    public void Base_without_a_time_of_Denim_is_told(int chain, string? forks, bool isTold)
    {
        string[] notes = Notes(json =>
        {
            Rename(json, "interop_time", "lagoon_time");
            json["l2_chain_id"] = chain;
            if (forks is not null) json["base"] = JsonNode.Parse(forks);
        });
        Assert.Equal(isTold ? ["No time is set for Denim"] : [], notes.Select(static n => n.Split(',')[0]));
    }

    [Theory]
    [InlineData("bob-mainnet", "bob-mainnet has no built-in time for Karst. ", "")]
    [InlineData(
        "fraxtal-mainnet", "fraxtal-mainnet has no built-in time for Jovian, Karst. ",
        " Otherwise new blocks are not taken from gossip.")]
    [InlineData(
        "hashkeychain-mainnet", "hashkeychain-mainnet has no built-in time for Holocene, Isthmus, Jovian, Karst. ",
        " Otherwise blocks from Isthmus on are refused.")]
    [InlineData(
        "lisk-mainnet", "op-node dropped this network in v1.21.0, so its built-in fork times stay those of August 2026. ", "")]
    public void Network_says_which_forks_it_lacks_and_speaks_of_no_key(string network, string lack, string loss) => Assert.Equal(
        $"{lack}If the chain has had a newer fork, give --rollup FILE of a node in step.{loss}", NoteOf(network));

    [Theory]
    [InlineData("unichain-mainnet")]
    [InlineData("zora-mainnet")]
    [InlineData("base-mainnet")]
    public void Network_that_lacks_no_fork_says_nothing(string network) => Assert.Null(NoteOf(network));

    private static string? NoteOf(string network)
    {
        Assert.True(SuperchainRegistry.TryGet(network, out ChainSpec? chain, out _));
        return NetworkWarnings.Find(network, chain);
    }

    [Fact]
    public void Old_name_of_Lagoon_is_told_with_what_became_of_it()
    {
        Assert.Equal(
            [
                "interop_time is taken for lagoon_time, its name of today. Rename it: "
                    + "older versions of op-node wrote it, and new ones ignore it."
            ],
            Notes(_ => { }));
        Assert.Empty(Notes(json => json["lagoon_time"] = (ulong)json["interop_time"]!));
        Assert.Equal(
            ["interop_time 1797610493 is ignored, because lagoon_time says 1797610999: it is the old name of the same key."],
            Notes(json => json["lagoon_time"] = 1_797_610_999));
        Assert.StartsWith("interop_time 5 is ignored.", Notes(json => json["interop_time"] = 5)[0], StringComparison.Ordinal);
    }

    [Long]
    [Fact]
    public async Task Check_and_start_tell_the_same_as_warnings_and_go_on()
    {
        using TempDirectory temp = new();
        JsonObject json = Load();
        Rename(json, "interop_time", "lagon_time");
        await File.WriteAllTextAsync(temp["r.json"], json.ToJsonString(), TestContext.Current.CancellationToken);

        Opsync.Result check = await Opsync.RunAsync("config", "check", "--rollup", temp["r.json"]);
        await using Service service = await Service.StartAsync("--rollup", temp["r.json"], "--data-dir", temp["data"]);
        Assert.Equal(0, await service.StopAsync());

        check.ExpectExit(0);
        string[] warnings =
        [
            .. check.Error.Split('\n')
                .Where(l => l.StartsWith("warning: chains[0].rollup (--rollup): ", StringComparison.Ordinal))
        ];
        Assert.Equal(2, warnings.Length);
        Assert.Contains("Did you mean 'lagoon_time'?", warnings[0], StringComparison.Ordinal);
        Assert.Contains("No time is set for Lagoon.", warnings[1], StringComparison.Ordinal);
        string errors = await service.Errors;
        Assert.All(warnings, warning => Assert.Contains(warning, errors, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Slip_that_makes_the_file_unreadable_is_named_in_the_error()
    {
        using TempDirectory temp = new();
        JsonObject json = Load();
        Rename(json, "isthmus_time", "isthmsu_time");
        await File.WriteAllTextAsync(temp["r.json"], json.ToJsonString(), TestContext.Current.CancellationToken);

        Opsync.Result check = (await Opsync.RunAsync("config", "check", "--rollup", temp["r.json"])).ExpectExit(2);

        Assert.Contains(
            "but Isthmus is not set. 'isthmsu_time' is no known key and is ignored. Did you mean 'isthmus_time'?",
            check.Error, StringComparison.Ordinal);
    }

    private static JsonObject Load() => JsonNode.Parse(File.ReadAllBytes(Rollup))!.AsObject();

    private static string[] Notes(Action<JsonObject> change)
    {
        JsonObject json = Load();
        change(json);
        byte[] text = Encoding.UTF8.GetBytes(json.ToJsonString());
        Assert.True(RollupConfig.TryRead(text, out ChainSpec? chain, out string? error), error);
        return [.. RollupWarnings.Find(text, chain)];
    }

    private static void Remove(JsonObject json, params string[] keys)
    {
        foreach (string key in keys) Assert.True(json.Remove(key));
    }

    private static void Rename(JsonObject json, string key, string name)
    {
        json[name] = json[key]!.DeepClone();
        Remove(json, key);
    }
}
