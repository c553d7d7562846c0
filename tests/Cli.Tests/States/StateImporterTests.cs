using System.Text;
using OpSync.Cli.States;
using OpSync.Codec.Primitives;
using OpSync.Gateway.Heights;
using OpSync.ProcessKit;
using OpSync.Storage;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cli.Tests.States;

public sealed class StateImporterTests
{
    private const int GroupCountMax = 100;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Repeatedly_interrupted_state_import_stays_incomplete_until_a_rerun_finishes_it()
    {
        using TempDirectory temp = new();
        await DevnetStore.MakeAsync(temp.Path);
        BlockId block = HeightParser.ParseBlock(DevnetBlocks.Anchor)!.Value;
        StateRoot root = new(block, Hash32.Parse(DevnetDump.Text["{\"root\":\"".Length..][..66]));
        int ends = 0;
        for (bool isDone = false; !isDone; ends++)
        {
            // Reopen the store each time to simulate a new process that has only the data on disk.
            await using DataDirectory directory = DataDirectory.OpenWriter(temp.Path, null);
            ITrieStore store = directory.OpenTrie(TrieLinks.Below);
            Assert.Empty(await store.GetRootsAsync(Token));
            try
            {
                Assert.Null(await ImportAsync(new EndingTrieStore(store, appendsMax: 1 + (4 * ends)), root));
                isDone = true;
            }
            catch (EndingTrieStore.EndException)
            {
                Assert.Equal(root, Assert.Single(await store.GetWantedRootsAsync(Token)));
            }
        }

        Assert.True(ends > 3, $"{ends} runs show little");
        await using DataDirectory read = DataDirectory.OpenReader(temp.Path);
        ITrieStore states = read.OpenTrie(TrieLinks.Below);
        Assert.Equal(root, Assert.Single(await states.GetRootsAsync(Token)));
        StateReader reader = new(states, root.Root);
        while (await reader.ReadAsync(Token) is not null)
        {
        }

        Assert.Equal((null, 424L, 521L), (reader.Fault, reader.Accounts, reader.Slots));
    }

    [Theory]
    [InlineData("", null)]
    [InlineData("pages", null)]
    [InlineData("lost page", "HashedAccounts lacks")]
    [InlineData("lost code", "Bytecodes lacks the code")]
    public async Task Op_reth_table_dumps_import_to_the_state_root_unless_accounts_or_code_are_missing(string what, string? fault)
    {
        string Read(string table) => DevnetDump.Unpack(RepositoryRoot.Combine("tests", "Vectors", "op-reth", table + ".json.gz"));
        List<string> tables = [Read("HashedStorages"), Read("Bytecodes"), Read("HashedAccounts")];
        int half = tables[2].IndexOf("\n  [\n    \"0x8", StringComparison.Ordinal);
        string first = tables[2][..half].TrimEnd(',') + "\n]\n", second = "[" + tables[2][half..];
        switch (what)
        {
            case "pages":
                tables = [second, "2026-12-21T00:14:23.1Z ERROR Start index 9000 is greater\n", .. tables[..2], first];
                break;
            case "lost page": tables[2] = second; break;
            case "lost code": tables[1] = tables[1][..tables[1].IndexOf("  ],\n", StringComparison.Ordinal)] + "]]"; break;
        }

        using TempDirectory temp = new();
        await DevnetStore.MakeAsync(temp.Path);
        await using DataDirectory directory = DataDirectory.OpenWriter(temp.Path, null);
        StateRoot root = new(
            new BlockId(1_188, Hash32.Parse("0xd69161750f81f968ab2b0451ac312b77a7dea63bb8e48ec253591c921b95583c")),
            Hash32.Parse("0x663f6fc4cca9848232ed00a948ce2c2eeb14c38a008c563679d1cfde4d5e9519"));
        string[] names = [.. tables.Select((t, i) =>
        {
            File.WriteAllText(temp[$"table{i}"], t);
            return temp[$"table{i}"];
        })];
        using StateFiles files = await StateFiles.OpenAsync(names, Token);
        StateImporter importer = new(directory.OpenTrie(TrieLinks.Below), root);
        string? actual = await importer.RunAsync(await files.ReadAsync(static () => { }, Token), Token);
        if (fault is null) Assert.Equal((null, 2_185, 2_297), (actual, importer.Accounts, importer.Slots));
        else Assert.Contains(fault, actual, StringComparison.Ordinal);
    }

    private static async Task<string?> ImportAsync(ITrieStore store, StateRoot root)
    {
        using MemoryStream dump = new(Encoding.UTF8.GetBytes(DevnetDump.Text));
        return await new StateImporter(store, root, GroupCountMax).RunAsync(new DumpItems(dump.ReadAsync), Token);
    }
}
