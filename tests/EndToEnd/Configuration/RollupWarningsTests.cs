using System.Text;
using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.Hosting.Configuration;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Configuration;

/// <summary>Warnings for a rollup file that parses but may still be wrong.</summary>
public sealed class RollupWarningsTests
{
    private static readonly string Rollup = RepositoryRoot.Combine("tests", "Vectors", "devnet", "rollup.json");

    [Fact]
    public void Known_hardfork_without_a_time_is_reported() => Assert.Equal(
        ["No time is set for Karst, Lagoon. If scheduled, add karst_time, lagoon_time; otherwise set the value to null."],
        Notes(json => Remove(json, "karst_time", "interop_time")));

    [Fact]
    public void Missing_hardfork_that_changes_the_payload_is_reported_with_the_consequence() => Assert.EndsWith(
        "If the time is missing, blocks are rejected after Isthmus activates.",
        Assert.Single(Notes(json => Remove(json, "isthmus_time", "jovian_time", "karst_time", "interop_time"))),
        StringComparison.Ordinal);

    [Fact]
    public void Null_hardfork_time_suppresses_the_warning() => Assert.Empty(Notes(json =>
    {
        Remove(json, "karst_time", "interop_time");
        json["karst_time"] = json["lagoon_time"] = null;
    }));

    /// <summary>op-node omits hardforks that its chain has not scheduled.</summary>
    [Fact]
    public void Op_node_rollup_config_has_no_warning_once_omitted_hardforks_are_marked_unscheduled()
    {
        JsonObject json = JsonNode.Parse(File.ReadAllText(Rollup))!.AsObject();
        Remove(json, "karst_time", "interop_time");
        byte[] body = Encoding.UTF8.GetBytes(json.ToJsonString());
        Assert.True(RollupConfig.TryRead(body, out ChainSpec? chain, out _));
        Assert.Empty(RollupWarnings.Find(RollupWarnings.NameUnplanned(body, chain), chain));
    }

    [Fact]
    public void Misspelled_key_is_reported_with_a_suggestion()
    {
        string[] notes = Notes(json => Rename(json, "interop_time", "lagon_time"));
        Assert.Equal("'lagon_time' is not a known key and is ignored. Did you mean 'lagoon_time'?", notes[0]);
        Assert.StartsWith("No time is set for Lagoon.", notes[1], StringComparison.Ordinal);
    }

    [Fact]
    public void Other_keys_of_op_node_and_its_derivatives_are_not_reported_as_misspelled() => Assert.Empty(Notes(json =>
    {
        Rename(json, "interop_time", "lagoon_time");
        foreach (string key in (string[])[
            "alt_da", "superchain_config_address", "pectra_blob_schedule_time", "volta_time", "mantle_skadi_time", "cel2_time"
        ])
            json[key] = 1;
    }));

    [Fact]
    public void Unknown_hardfork_is_reported()
    {
        string note = Assert.Single(Notes(json =>
        {
            Rename(json, "interop_time", "lagoon_time");
            json["grand_opening_time"] = 1_797_610_999;
        }));
        Assert.Equal(
            "grand_opening_time: unknown hardfork. If it changes the block format, later blocks are rejected.", note);
    }

    [Fact]
    public void Rollup_file_of_an_OP_Stack_derivative_gets_no_warning_for_missing_OP_hardforks() => Assert.Empty(Notes(json =>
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
    public void Base_chain_without_a_Denim_time_gets_a_warning(int chain, string? forks, bool expectsWarning)
    {
        string[] notes = Notes(json =>
        {
            Rename(json, "interop_time", "lagoon_time");
            json["l2_chain_id"] = chain;
            if (forks is not null) json["base"] = JsonNode.Parse(forks);
        });
        Assert.Equal(expectsWarning ? ["No time is set for Denim"] : [], notes.Select(static n => n.Split(',')[0]));
    }

    [Theory]
    [InlineData("celo-mainnet", "celo-mainnet has no built-in time for Karst. ", "")]
    [InlineData(
        "fraxtal-mainnet", "fraxtal-mainnet has no built-in time for Jovian, Karst. ",
        " Otherwise new blocks received by gossip are rejected.")]
    [InlineData(
        "hashkeychain-mainnet", "hashkeychain-mainnet has no built-in time for Holocene, Isthmus, Jovian, Karst. ",
        " Otherwise blocks are rejected after Isthmus activates.")]
    [InlineData(
        "lisk-mainnet",
        "This network has left the Superchain registry, so its built-in hardfork times and signer are no longer updated. ", "")]
    public void Built_in_network_with_missing_or_old_hardfork_times_warns_and_advises_a_rollup_file(
        string network, string lack, string loss) =>
        Assert.Equal(
            $"{lack}If a newer hardfork has activated, pass --rollup FILE from a synced node.{loss}", NoteOf(network));

    [Theory]
    [InlineData("unichain-mainnet")]
    [InlineData("zora-mainnet")]
    [InlineData("base-mainnet")]
    public void Built_in_network_with_all_hardforks_has_no_warning(string network) => Assert.Null(NoteOf(network));

    private static string? NoteOf(string network)
    {
        Assert.True(SuperchainRegistry.TryGet(network, out ChainSpec? chain, out _));
        return NetworkWarnings.Find(network, chain);
    }

    [Fact]
    public void Deprecated_interop_time_gets_a_warning_unless_it_equals_lagoon_time()
    {
        Assert.Equal(
            [
                "interop_time is deprecated and is read as lagoon_time. "
                    + "Rename it, because current versions of op-node ignore it."
            ],
            Notes(_ => { }));
        Assert.Empty(Notes(json => json["lagoon_time"] = (ulong)json["interop_time"]!));
        Assert.Equal(
            ["interop_time 1797610493 is ignored because its replacement, lagoon_time, is set to 1797610999."],
            Notes(json => json["lagoon_time"] = 1_797_610_999));
        Assert.StartsWith("interop_time 5 is ignored.", Notes(json => json["interop_time"] = 5)[0], StringComparison.Ordinal);
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Config_check_and_startup_print_the_same_warnings_and_continue()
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
    public async Task Typo_that_makes_the_file_invalid_is_reported_in_the_error()
    {
        using TempDirectory temp = new();
        JsonObject json = Load();
        Rename(json, "isthmus_time", "isthmsu_time");
        await File.WriteAllTextAsync(temp["r.json"], json.ToJsonString(), TestContext.Current.CancellationToken);

        Opsync.Result check = (await Opsync.RunAsync("config", "check", "--rollup", temp["r.json"])).ExpectExit(2);

        Assert.Contains(
            "but Isthmus is not set. 'isthmsu_time' is not a known key and is ignored. Did you mean 'isthmus_time'?",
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
