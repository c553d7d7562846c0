using System.Buffers.Binary;
using System.Diagnostics;
using System.Text.Json.Nodes;
using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.ProcessKit;
using OpSync.Storage;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.State;

/// <summary>An import whose process is killed completes when it is run again.</summary>
public sealed class StateKillTests
{
    private const int Accounts = 20_000;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Long]
    [Fact]
    public async Task Killed_state_import_is_listed_as_incomplete_and_completes_when_rerun()
    {
        using TempDirectory temp = new();
        string dump = temp["dump"], store = temp["data"];
        (Hash32 root, Hash32 first) = await WriteDumpAsync(dump);
        BlockId block = await DevnetStore.MakeAsync(store, root);
        string[] command = ["--block", $"{block}", "--data-dir", store];

        // The import gets half of the dump and waits for the rest, so the kill cannot come too late.
        using (Process half = Opsync.Start(["state", "import", "-", .. command]))
        {
            foreach (string line in (await File.ReadAllLinesAsync(dump, Token)).Take(Accounts / 2))
                await half.StandardInput.WriteLineAsync(line.AsMemory(), Token);
            await half.StandardInput.FlushAsync(Token);
            await UntilStoredAsync(store, first, half);
            half.Kill();
            await half.WaitForExitAsync(Token);
        }

        JsonObject list = (await Opsync.RunAsync("state", "list", "--data-dir", store, "--json")).ExpectExit(0).Json;
        Assert.False((bool)Assert.Single(list["states"]!.AsArray())!["complete"]!);
        (await Opsync.RunAsync(["state", "import", dump, .. command])).ExpectExit(0);
        JsonObject verified = (await Opsync.RunAsync("state", "verify", "--data-dir", store, "--json")).ExpectExit(0).Json;
        Assert.Equal(Accounts, (int)verified["states"]![0]!["accounts"]!);
    }

    /// <summary>Waits until a running import has stored an address.</summary>
    private static async Task UntilStoredAsync(string directory, Hash32 key, Process import)
    {
        using PeriodicTimer timer = new(TimeSpan.FromMilliseconds(50));
        for (int tries = 0; await timer.WaitForNextTickAsync(Token); tries++)
        {
            Assert.False(import.HasExited, "it ended early");
            Assert.True(tries < 12_000, "nothing was stored");
            await using DataDirectory reader = DataDirectory.OpenReader(directory);
            if (reader.HasTrie && (await reader.OpenTrie(TrieLinks.Below).GetAsync([key], Token))[0] is not null) return;
        }
    }

    /// <summary>Writes a state of accounts without storage.</summary>
    /// <returns>Its root, and the key of the account that comes first.</returns>
    private static async Task<(Hash32 Root, Hash32 First)> WriteDumpAsync(string file)
    {
        byte[] address = new byte[Address.Size];
        SortedDictionary<Hash32, Address> accounts = [];
        for (int i = 0; i < Accounts; i++)
        {
            BinaryPrimitives.WriteInt32BigEndian(address, i);
            accounts.Add(Keccak256.Hash(address), new Address(address));
        }

        StateTrieBuilder trie = new(static (in _, _) => { });
        StateAccount account = new(1, 5, StateAccount.EmptyRoot, StateAccount.EmptyCodeHash);
        byte[] value = new byte[StateAccount.SizeMax];
        int size = account.Write(value);
        foreach (Hash32 key in accounts.Keys) trie.Add(key, value.AsSpan(0, size));
        Hash32 root = trie.Finish();
        await File.WriteAllLinesAsync(
            file,
            accounts.Select(static a => $$"""{"balance":"5","nonce":1,"address":"{{a.Value}}","key":"{{a.Key}}"}""")
                .Prepend($$"""{"root":"{{root}}"}"""),
            Token);
        return (root, accounts.Keys.First());
    }
}
