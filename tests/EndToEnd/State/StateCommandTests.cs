using System.CommandLine;
using System.Text;
using System.Text.Json.Nodes;
using OpSync.Cli;
using OpSync.Cli.Output;
using OpSync.Codec.Primitives;
using OpSync.Hosting;
using OpSync.ProcessKit;
using OpSync.Storage;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.State;

/// <summary>Tests <c>opsync state</c> with geth's state dump of a recorded block.</summary>
public sealed class StateCommandTests : IAsyncLifetime
{
    private readonly TempDirectory _temp = new();

    /// <summary>Formats in which users may have a dump.</summary>
    public static TheoryData<string> Forms => ["gzip", "bom", "utf16", "utf16be", "crlf", "list", "log", "snapshot"];

    private string Store => _temp["data"];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() => await DevnetStore.MakeAsync(Store);

    public ValueTask DisposeAsync()
    {
        _temp.Dispose();
        return ValueTask.CompletedTask;
    }

    [Fact]
    public async Task State_is_imported_listed_and_verified_by_command()
    {
        string[] where = ["--data-dir", Store, "--json"];
        Opsync.Result import = await Opsync.RunAsync(
            ["state", "import", DevnetDump.File, "--block", DevnetBlocks.Anchor, .. where]);
        JsonNode stored = import.ExpectExit(0).Json["states"]![0]!;
        Assert.Equal((424, 521), ((int)stored["accounts"]!, (int)stored["slots"]!));
        string list = (await Opsync.RunAsync("state", "list", "--data-dir", Store)).ExpectExit(0).Output;
        Assert.Contains($"{DevnetBlocks.Anchor}  complete", list, StringComparison.Ordinal);
        JsonNode verified = (await Opsync.RunAsync(["state", "verify", .. where])).ExpectExit(0).Json["states"]![0]!;
        Assert.True(JsonNode.DeepEquals(stored, verified), verified.ToJsonString());
    }

    [Theory]
    [MemberData(nameof(Forms))]
    public async Task Dump_is_imported_in_every_common_format(string form)
    {
        Assert.Equal(ExitCode.Done, await ImportAsync(Write("dump", Save(form))));
        Assert.Single(await RootsAsync(isWhole: true));
    }

    [Fact]
    public async Task State_is_imported_from_op_reth_table_dumps()
    {
        string[] files = [.. StateForms.Tables.Select((t, i) => Write($"table{i}", Encoding.UTF8.GetBytes(t)))];
        UsageException lacking = await Assert.ThrowsAsync<UsageException>(() => ImportAsync(files[0]));
        Assert.Contains("HashedStorages is missing", lacking.Message, StringComparison.Ordinal);
        Assert.Equal(ExitCode.Done, await RunAsync(["import", .. files, "--block", DevnetBlocks.Anchor]));
        Assert.Equal(ExitCode.Done, await RunAsync("verify"));
    }

    [Fact]
    public async Task State_export_has_every_address_and_storage_key_and_round_trips_through_import()
    {
        await ImportAsync(DevnetDump.File);
        Assert.Equal(ExitCode.Done, await RunAsync("export", _temp["first.gz"]));
        string text = DevnetDump.Unpack(_temp["first.gz"]);
        JsonNode[] accounts = [.. text.TrimEnd().Split('\n').Skip(1).Select(static l => JsonNode.Parse(l)!)];
        Assert.Equal(424, accounts.Length);
        Assert.All(accounts, static a => Assert.NotNull(a["address"]));
        JsonNode?[] slots =
        [
            .. accounts.Select(static a => a["hashedStorage"]).OfType<JsonObject>()
                .SelectMany(static s => s.Select(static p => p.Value)),
        ];
        Assert.Equal(521, slots.Length);
        Assert.All(slots, static s => Assert.NotNull(s!["key"]));

        await DevnetStore.MakeAsync(_temp["other"]);
        Assert.Equal(ExitCode.Done, await ImportAsync(_temp["first.gz"], _temp["other"]));
        Assert.Equal(ExitCode.Done, await RunInAsync(_temp["other"], "export", _temp["second"], "--block", DevnetBlocks.Anchor));
        Assert.Equal(text, await File.ReadAllTextAsync(_temp["second"], Token));
    }

    [Fact]
    public async Task Pruned_state_is_deleted_and_can_be_imported_again()
    {
        await ImportAsync(DevnetDump.File);
        int full = await CountAsync();
        Assert.Equal(ExitCode.Done, await RunAsync("prune", "--keep", "1"));
        Assert.True(full > 424, $"{full} are stored");
        Assert.Equal(full, await CountAsync());
        Assert.Equal(ExitCode.Done, await RunAsync("prune", "--block", DevnetBlocks.Anchor));
        Assert.Empty(await RootsAsync(isWhole: true));
        Assert.Equal(0, await CountAsync());
        Assert.Equal(ExitCode.Done, await ImportAsync(DevnetDump.File));
        Assert.Equal(ExitCode.Done, await RunAsync("verify"));
        Assert.Equal(ExitCode.Done, await RunAsync("prune", "--keep", "0"));
        Assert.Equal(0, await CountAsync());
    }

    [Fact]
    public async Task Corrupt_state_fails_verify_and_export_and_is_repaired_by_prune_and_import()
    {
        await ImportAsync(DevnetDump.File);
        string file = Path.Combine(Store, "trie.db");
        byte[] bytes = await File.ReadAllBytesAsync(file, Token);
        JsonNode contract = DevnetDump.Text.Split('\n').Select(static l => JsonNode.Parse(l)!)
            .First(static l => ((string?)l["code"])?.Length is > 100 and < 2_000);
        int at = bytes.AsSpan().IndexOf(Convert.FromHexString(((string)contract["code"]!)[2..]));
        Assert.True(at > 0, "the code is nowhere in the file");
        bytes[at] ^= 1;
        await File.WriteAllBytesAsync(file, bytes, Token);

        Assert.Equal(ExitCode.Failed, await RunAsync("verify"));
        await Assert.ThrowsAsync<Cli.CommandFailedException>(() => RunAsync("export", _temp["export"]));
        Assert.False(File.Exists(_temp["export"]));
        Assert.Equal(ExitCode.Done, await RunAsync("prune", "--block", DevnetBlocks.Anchor));
        Assert.Equal(ExitCode.Done, await ImportAsync(DevnetDump.File));
        Assert.Equal(ExitCode.Done, await RunAsync("verify"));
    }

    [Theory]
    [InlineData("cut off", "lacks accounts")]
    [InlineData("cut in a line", "cut off")]
    [InlineData("cut gzip", "cut off")]
    [InlineData("no preimages", "preimages")]
    [InlineData("another block", "another block")]
    public async Task Import_of_a_truncated_keyless_or_wrong_block_dump_fails_with_the_cause_and_stores_nothing(
        string what, string cause)
    {
        string text = DevnetDump.Text;
        byte[] bytes = what switch
        {
            "cut off" => Encoding.UTF8.GetBytes(text[..(text.TrimEnd().LastIndexOf('\n') + 1)]),
            "cut in a line" => Encoding.UTF8.GetBytes(text[..(text.Length / 2)]),
            "cut gzip" => (await File.ReadAllBytesAsync(DevnetDump.File, Token))[..30_000],
            "no preimages" => Encoding.UTF8.GetBytes(text.Replace("\"address\"", "\"other\"", StringComparison.Ordinal)
                .Replace("\"key\"", "\"another\"", StringComparison.Ordinal)),
            _ => Encoding.UTF8.GetBytes("{\"root\":\"" + DevnetBlocks.Anchor[4..] + "\"}\n" + text),
        };
        Cli.CommandFailedException refusal =
            await Assert.ThrowsAnyAsync<Cli.CommandFailedException>(() => ImportAsync(Write("dump", bytes)));
        Assert.Contains(cause, refusal.Message, StringComparison.Ordinal);
        Assert.Empty(await RootsAsync(isWhole: true));
        Assert.Empty(await RootsAsync(isWhole: false));
        Assert.Equal(0, await CountAsync());
    }

    [Fact]
    public async Task State_import_reports_a_missing_block_with_a_sync_command_and_rejects_a_wrong_hash()
    {
        string other = $"459:{default(Hash32)}", same = $"460:{default(Hash32)}";
        Cli.CommandFailedException missing =
            await Assert.ThrowsAsync<Cli.CommandFailedException>(() => RunAsync("import", DevnetDump.File, "--block", other));
        Assert.Contains($"opsync sync --first 459 --last 459 --anchor {other}", missing.Message, StringComparison.Ordinal);
        Cli.CommandFailedException wrong =
            await Assert.ThrowsAsync<Cli.CommandFailedException>(() => RunAsync("import", DevnetDump.File, "--block", same));
        Assert.Contains($"stored as {DevnetBlocks.Anchor[4..]}", wrong.Message, StringComparison.Ordinal);
        Assert.False(File.Exists(Path.Combine(Store, "trie.db")));
    }

    private static byte[] Save(string form)
    {
        string text = DevnetDump.Text;
        return form switch
        {
            "gzip" => File.ReadAllBytes(DevnetDump.File),
            "bom" => [.. Encoding.UTF8.Preamble, .. Encoding.UTF8.GetBytes(text)],
            "utf16" => [.. Encoding.Unicode.Preamble, .. Encoding.Unicode.GetBytes(text)],
            "utf16be" => [.. Encoding.BigEndianUnicode.Preamble, .. Encoding.BigEndianUnicode.GetBytes(text)],
            "crlf" => Encoding.UTF8.GetBytes("\r\n" + text.Replace("\n", "\r\n\r\n", StringComparison.Ordinal)),
            "list" => Encoding.UTF8.GetBytes($"[{text.TrimEnd().Replace("\n", ",\n", StringComparison.Ordinal)},\n]\n"),
            "log" => Encoding.UTF8.GetBytes(StateForms.Logged),
            "snapshot" => Encoding.UTF8.GetBytes(StateForms.Snapshot),
            _ => throw new ArgumentOutOfRangeException(nameof(form), form, null),
        };
    }

    private string Write(string name, byte[] bytes)
    {
        File.WriteAllBytes(_temp[name], bytes);
        return _temp[name];
    }

    private Task<int> ImportAsync(string dump, string? store = null) =>
        RunInAsync(store ?? Store, "import", dump, "--block", DevnetBlocks.Anchor);

    private Task<int> RunAsync(params string[] arguments) => RunInAsync(Store, arguments);

    /// <summary>Runs a command in-process. Errors are thrown as exceptions.</summary>
    private static Task<int> RunInAsync(string store, params string[] arguments) =>
        Program.CreateRoot().Parse(["state", .. arguments, "--data-dir", store])
            .InvokeAsync(new InvocationConfiguration { EnableDefaultExceptionHandler = false }, Token);

    private async Task<IReadOnlyList<StateRoot>> RootsAsync(bool isWhole)
    {
        await using DataDirectory directory = DataDirectory.OpenReader(Store);
        ITrieStore states = directory.OpenTrie(TrieLinks.Below);
        return isWhole ? await states.GetRootsAsync(Token) : await states.GetWantedRootsAsync(Token);
    }

    /// <summary>Counts the dump's account keys and storage roots that are stored.</summary>
    private async Task<int> CountAsync()
    {
        Hash32[] hashes =
        [
            .. DevnetDump.Text.TrimEnd().Split('\n').Select(static l => JsonNode.Parse(l)!)
                .SelectMany(static l => new[] { l["key"], l["root"] }).OfType<JsonNode>()
                .Select(static h => Hash32.Parse((string)h!)),
        ];
        await using DataDirectory directory = DataDirectory.OpenReader(Store);
        return (await directory.OpenTrie(TrieLinks.Below).GetAsync(hashes, Token)).Count(static b => b is not null);
    }
}
