using OpSync.Storage.Sqlite;
using OpSync.StorageCrashHost;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Storage.Tests.Sqlite;

public sealed class SqliteTrieStoreTests : TrieStoreContract
{
    private readonly TempDirectory _temp = new();
    private DataDirectory _directory = null!;

    protected override ValueTask<ITrieStore> OpenAsync() => ValueTask.FromResult<ITrieStore>(Open());

    protected override async ValueTask<ITrieStore> ReopenAsync()
    {
        await _directory.DisposeAsync();
        return Open();
    }

    public override async ValueTask DisposeAsync()
    {
        Assert.Null(await Open(_directory).CheckIntegrityAsync(default));
        await _directory.DisposeAsync();
        _temp.Dispose();
    }

    [Fact]
    public async Task Read_only_trie_store_sees_the_writers_commits_and_rejects_writes()
    {
        await using DataDirectory reader = DataDirectory.OpenReader(_temp.Path, TestChain.Identity);
        SqliteTrieStore trie = Open(reader);
        TrieItem item = TestTrie.Node(1);
        await Store.WantRootAsync(TestTrie.Root(1, item), Token);
        Assert.Equal([false], await trie.HasAsync([item.Hash], Token));
        await Store.AppendAsync([item], Token);
        await Store.AddRootAsync(TestTrie.Root(1, item), Token);
        Assert.Equal([item.Bytes.ToArray()], await trie.GetAsync([item.Hash], Token));
        Assert.Equal([TestTrie.Root(1, item)], await trie.GetRootsAsync(Token));
        await Assert.ThrowsAsync<InvalidOperationException>(async () => await trie.WantRootAsync(TestTrie.Root(2, item), Token));
        await Assert.ThrowsAsync<InvalidOperationException>(async () => await trie.PruneAsync([], Token));
    }

    [Fact]
    public async Task Directory_without_tries_opens_intact_and_creates_them_on_demand()
    {
        string path = _temp["older"];
        TestChain chain = new(1);
        await using (DataDirectory made = DataDirectory.OpenWriter(path, TestChain.Identity))
        {
            await made.Blocks.AppendAsync(chain.Items(1, 9), Token);
        }

        await using DataDirectory directory = DataDirectory.OpenWriter(path, chain: null);
        await using (DataDirectory reader = DataDirectory.OpenReader(path))
        {
            Assert.Equal(DataDirectoryReason.NotFound, Assert.Throws<DataDirectoryException>(() => Open(reader)).Reason);
            Assert.False(directory.HasTrie);
            Open(directory);
            Assert.Empty(await Open(reader).GetRootsAsync(Token));
        }
        Assert.True(directory.HasTrie);
        Assert.Same(Open(directory), Open(directory));
        Assert.Equal(9, await directory.Blocks.CountAsync(Token));
    }

    [Fact]
    public async Task Pruning_a_requested_but_incomplete_state_frees_its_disk_space()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Elsewhere the file keeps its pages, and uses them again.");
        TrieItem root = TestTrie.Node(1);
        await Store.WantRootAsync(TestTrie.Root(1, root), Token);
        for (int i = 0; i < 30; i++)
        {
            IEnumerable<byte[]> codes = Enumerable.Range(0, 45).Select(j => (byte[])[(byte)i, (byte)j, .. new byte[48_000]]);
            await Store.AppendAsync([.. codes.Select(static c => TestTrie.Item(TrieItemKind.Code, c))], Token);
        }

        Assert.InRange(DiskUsage.Of(_temp.Path), 60 << 20, long.MaxValue);
        await Store.PruneAsync([root.Hash], Token);
        Assert.InRange(DiskUsage.Of(_temp.Path), 0, 30 << 20);
    }

    [Fact]
    public async Task Append_to_a_full_file_stores_nothing_of_its_group_and_works_after_pruning()
    {
        const int group = 50, groupsMax = 1_000;
        await _directory.DisposeAsync();
        StorageOptions options = new() { PageCountMax = 100, HashLevelLength = 20 };
        _directory = DataDirectory.OpenWriter(_temp.Path, TestChain.Identity, options);
        SqliteTrieStore store = Open(_directory);
        TrieItem top = TestTrie.Node(-1);
        await store.WantRootAsync(TestTrie.Root(1, top), Token);
        int stored = 0;
        StoreFullException? full = null;
        while (full is null && stored < groupsMax)
        {
            try
            {
                await store.AppendAsync(Group(stored), Token);
                stored++;
            }
            catch (StoreFullException e)
            {
                full = e;
            }
        }
        Assert.Contains("trie.db", full?.Message, StringComparison.Ordinal);
        Assert.All(await store.GetAsync([.. Group(stored).Select(i => i.Hash)], Token), Assert.Null);
        Assert.All(await store.GetAsync([.. Group(stored - 1).Select(i => i.Hash)], Token), Assert.NotNull);

        Assert.Equal(stored * group, await store.PruneAsync([top.Hash], Token));
        await store.WantRootAsync(TestTrie.Root(1, top), Token);
        await store.AppendAsync(Group(stored), Token);

        static TrieItem[] Group(int number) => [.. Enumerable.Range(number * group, group).Select(i => TestTrie.Node(i))];
    }

    private SqliteTrieStore Open()
    {
        // Short levels, so that the contract's few thousand items pass through several.
        _directory = DataDirectory.OpenWriter(_temp.Path, TestChain.Identity, new StorageOptions { HashLevelLength = 5 });
        return Open(_directory);
    }

    private SqliteTrieStore Open(DataDirectory directory) => directory.OpenTrie(Below);
}
