using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.Sync.Storing;
using Xunit;

namespace OpSync.Storage.Tests;

/// <summary>Contract tests for every state trie store.</summary>
public abstract class TrieStoreContract : IAsyncLifetime
{
    private static readonly TrieItem Leaf = TestTrie.Node(1), Other = TestTrie.Node(2), Top = TestTrie.Node(3, Leaf.Hash);

    private Action? _looked;

    protected static CancellationToken Token => TestContext.Current.CancellationToken;

    protected ITrieStore Store { get; private set; } = null!;

    /// <summary>Opens an empty store.</summary>
    protected abstract ValueTask<ITrieStore> OpenAsync();

    /// <summary>Opens the same store again, as after a restart.</summary>
    protected abstract ValueTask<ITrieStore> ReopenAsync();

    public async ValueTask InitializeAsync() => Store = await OpenAsync();

    public abstract ValueTask DisposeAsync();

    /// <summary>Returns a node's children for the store, and notifies the test that a prune has reached a node.</summary>
    protected IReadOnlyList<Hash32> Below(ReadOnlyMemory<byte> node)
    {
        _looked?.Invoke();
        return TestTrie.Below(node);
    }

    [Fact]
    public async Task Items_of_every_kind_and_length_are_read_by_their_hash()
    {
        TrieItem[] items =
        [
            Leaf, TestTrie.Item(TrieItemKind.Code, []), TestTrie.Item(TrieItemKind.Code, new byte[TrieRules.CodeLengthMax]),
            TestTrie.Item(TrieItemKind.Preimage, new byte[20]), TestTrie.Item(TrieItemKind.Preimage, new byte[32]),
        ];
        await AppendAsync(items);
        Store = await ReopenAsync();
        Hash32[] hashes = [Other.Hash, .. items.Select(i => i.Hash), Leaf.Hash];
        byte[]?[] expected = [null, .. items.Select(i => i.Bytes.ToArray()), Leaf.Bytes.ToArray()];
        Assert.Equal(expected, await Store.GetAsync(hashes, Token));
        Assert.Equal([false, true, true, true, true, true, true], await Store.HasAsync(hashes, Token));
    }

    [Fact]
    public async Task Append_throws_unless_a_requested_root_is_still_incomplete()
    {
        await Assert.ThrowsAsync<InvalidOperationException>(async () => await Store.AppendAsync([Leaf], Token));
        Assert.Equal([null], await Store.GetAsync([Leaf.Hash], Token));
        await Store.WantRootAsync(TestTrie.Root(1, Leaf), Token);
        await Store.AppendAsync([Leaf], Token);
        await Store.AddRootAsync(TestTrie.Root(1, Leaf), Token);
        await Assert.ThrowsAsync<InvalidOperationException>(async () => await Store.AppendAsync([Other], Token));
    }

    [Fact]
    public async Task Oversized_batch_or_item_of_an_invalid_length_or_kind_is_rejected()
    {
        await Store.WantRootAsync(TestTrie.Root(1, Top), Token);
        TrieItem[] many = [.. Enumerable.Repeat(Leaf, StoreRules.CountMax + 1)];
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(async () => await Store.AppendAsync(many, Token));
        Hash32[] hashes = [.. many.Select(i => i.Hash)];
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(async () => await Store.GetAsync(hashes, Token));
        foreach ((TrieItemKind kind, int length) in ((TrieItemKind, int)[])
            [
                (TrieItemKind.Node, 0), (TrieItemKind.Node, TrieRules.NodeLengthMax + 1),
                (TrieItemKind.Code, TrieRules.CodeLengthMax + 1), (TrieItemKind.Preimage, 21), ((TrieItemKind)3, 20),
            ])
        {
            TrieItem item = TestTrie.Item(kind, new byte[length]);
            await Assert.ThrowsAsync<ArgumentException>(async () => await Store.AppendAsync([Leaf, item], Token));
        }
        Assert.Equal([null], await Store.GetAsync([Leaf.Hash], Token));
    }

    [Fact]
    public async Task Items_given_twice_are_stored_once()
    {
        await AppendAsync(Leaf, Leaf, Top);
        await Store.AppendAsync([Leaf, Other, Top, Other], Token);
        Assert.Equal(3, await Store.PruneAsync([Top.Hash], Token));
    }

    [Fact]
    public async Task Code_with_the_same_bytes_as_a_node_does_not_count_as_that_node()
    {
        Hash32 code = StateAccount.CodeKey(Top.Hash);
        await AppendAsync(new TrieItem(code, Top.Bytes, TrieItemKind.Code));
        Assert.Equal([Top.Bytes.ToArray(), null], await Store.GetAsync([code, Top.Hash], Token));
        Assert.Equal([true, false], await Store.HasAsync([code, Top.Hash], Token));
        await Assert.ThrowsAsync<InvalidOperationException>(async () => await Store.AddRootAsync(TestTrie.Root(1, Top), Token));

        await Store.AppendAsync([Leaf, Top], Token);
        await Store.AddRootAsync(TestTrie.Root(1, Top), Token);
        Assert.Equal(1, await Store.PruneAsync([], Token));   // no node references the code
        Assert.Equal([true, true], await Store.HasAsync([Top.Hash, Leaf.Hash], Token));
        Assert.Equal(2, await Store.PruneAsync([Top.Hash], Token));
    }

    [Fact]
    public async Task Root_is_listed_as_wanted_until_added_then_as_complete_until_pruned()
    {
        StateRoot late = TestTrie.Root(9, Top), early = TestTrie.Root(4, Leaf), same = TestTrie.Root(5, Leaf);
        await Store.WantRootAsync(late, Token);
        await Store.WantRootAsync(early, Token);
        await Assert.ThrowsAsync<InvalidOperationException>(async () => await Store.AddRootAsync(late, Token));
        Store = await ReopenAsync();
        Assert.Equal([early, late], await Store.GetWantedRootsAsync(Token));
        Assert.Empty(await Store.GetRootsAsync(Token));

        await Store.AppendAsync([Leaf, Top], Token);
        foreach (StateRoot root in (StateRoot[])[late, early, early, same]) await Store.AddRootAsync(root, Token);
        await Store.WantRootAsync(late, Token);   // already complete, and stays complete
        Store = await ReopenAsync();
        Assert.Equal([early, same, late], await Store.GetRootsAsync(Token));
        Assert.Empty(await Store.GetWantedRootsAsync(Token));
        await Store.PruneAsync([Leaf.Hash, Other.Hash], Token);
        Assert.Equal([late], await Store.GetRootsAsync(Token));
    }

    [Fact]
    public async Task Root_count_is_limited()
    {
        for (int i = 0; i < TrieRules.RootsMax; i++) await Store.WantRootAsync(TestTrie.Root((ulong)i, Leaf), Token);
        await Assert.ThrowsAsync<InvalidOperationException>(
            async () => await Store.WantRootAsync(TestTrie.Root(TrieRules.RootsMax, Leaf), Token));
        Assert.Equal(TrieRules.RootsMax, (await Store.GetWantedRootsAsync(Token)).Count);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Prune_deletes_exactly_the_items_unreachable_from_retained_roots(int seed)
    {
        TrieItem[] items = TestTrie.Random((2 * TrieSweep.StepLength) + 500, seed);
        StateRoot[] roots = await FillAsync(items);
        HashSet<Hash32> stored = [.. items.Select(i => i.Hash)];
        for (int kept = roots.Length; kept > 0; kept--)
        {
            HashSet<Hash32> needed = TestTrie.Needed(items, roots.Take(kept).Select(r => r.Root));
            Assert.Equal(stored.Count - needed.Count, await Store.PruneAsync([.. roots.Skip(kept).Select(r => r.Root)], Token));
            Assert.Equal(needed, await StoredAsync(items));
            stored = needed;
        }
        Assert.Equal(stored.Count, await Store.PruneAsync([roots[0].Root], Token));
        Assert.Empty(await StoredAsync(items));
    }

    [Fact]
    public async Task Interrupted_prune_leaves_complete_subtrees_and_resumes_after_a_restart()
    {
        TrieItem[] items = TestTrie.Random(4 * TrieSweep.StepLength, 3);
        StateRoot[] roots = await FillAsync(items);
        HashSet<Hash32> needed = TestTrie.Needed(items, roots[0].Root);
        using CancellationTokenSource stop = new();
        int looked = 0;
        _looked = () =>
        {
            looked++;
            stop.Cancel();   // takes effect after this step
        };
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            async () => await Store.PruneAsync([.. roots.Skip(1).Select(r => r.Root)], stop.Token));
        int first = looked;

        HashSet<Hash32> left = await StoredAsync(items);
        Assert.InRange(left.Count, needed.Count + 1, items.Length - 1);
        Assert.Superset(needed, left);
        Assert.All(
            items.Where(i => i.Kind == TrieItemKind.Node && left.Contains(i.Hash)),
            i => Assert.All(TestTrie.Below(i.Bytes), h => Assert.Contains(h, left)));

        Store = await ReopenAsync();
        List<double> shares = [];
        Assert.Equal(left.Count - needed.Count, await Store.PruneAsync([], shares.Add, Token));
        Assert.Equal(shares.Distinct().Order(), shares);
        Assert.Equal((true, 1.0), (shares.Count > 1, shares[^1]));
        Assert.Equal(needed, await StoredAsync(items));
        // Each node was visited once, so the prune did not start over.
        Assert.Equal(items.Count(i => i.Kind == TrieItemKind.Node && needed.Contains(i.Hash)), looked);
        Assert.InRange(first, 1, looked - 1);
    }

    [Fact]
    public async Task Prune_that_hits_an_unreadable_node_deletes_nothing_in_that_step_and_works_later()
    {
        TrieItem[] items = TestTrie.Random(TrieSweep.StepLength / 2, 5);
        StateRoot[] roots = await FillAsync(items);
        HashSet<Hash32> needed = TestTrie.Needed(items, roots[0].Root);
        int looked = 0;
        _looked = () =>
        {
            if (++looked == needed.Count / 4) throw new FormatException("damaged");
        };
        Hash32[] forget = [.. roots.Skip(1).Select(r => r.Root)];
        await Assert.ThrowsAsync<FormatException>(async () => await Store.PruneAsync(forget, Token));
        Assert.Equal(items.Length, (await StoredAsync(items)).Count);
        Assert.Equal(items.Length - needed.Count, await Store.PruneAsync([], Token));
        Assert.Equal(needed, await StoredAsync(items));
    }

    [Fact]
    public async Task Nothing_is_deleted_while_a_root_is_requested()
    {
        TrieItem[] items = TestTrie.Random(3 * TrieSweep.StepLength, 4);
        StateRoot[] roots = await FillAsync(items);
        StateRoot next = TestTrie.Root(99, Other);
        Task<HashSet<Hash32>>? wanting = null;
        _looked = () => wanting ??= WantAsync();   // during a prune
        await Store.PruneAsync([.. roots.Skip(1).Select(r => r.Root)], Token);
        HashSet<Hash32> found = await wanting!;
        Assert.Equal(0, await Store.PruneAsync([], Token));
        Assert.Equal(found, await StoredAsync(items));

        // An item found in the store is reused by the new root, and only that keeps it from being pruned.
        HashSet<Hash32> needed = TestTrie.Needed(items, roots[0].Root);
        TrieItem reused = items.First(i => i.Kind == TrieItemKind.Node && found.Contains(i.Hash) && !needed.Contains(i.Hash));
        TrieItem top = TestTrie.Node(-1, reused.Hash);
        await Store.AppendAsync([top], Token);
        await Store.AddRootAsync(TestTrie.Root(100, top), Token);
        await Store.PruneAsync([next.Root], Token);
        Assert.Equal(TestTrie.Needed(items, roots[0].Root, reused.Hash), await StoredAsync(items));

        async Task<HashSet<Hash32>> WantAsync()
        {
            await Store.WantRootAsync(next, Token);
            return await StoredAsync(items);
        }
    }

    [Fact]
    public async Task Concurrent_appends_store_every_item_once()
    {
        TrieItem[] items = [.. Enumerable.Range(0, 600).Select(i => TestTrie.Node(i))];
        await Store.WantRootAsync(TestTrie.Root(1, Leaf), Token);
        await Task.WhenAll(Enumerable.Range(0, 8).Select(
            i => Store.AppendAsync([.. items.Skip(i * 50).Take(250)], Token).AsTask()));
        Assert.Equal(items.Length, (await StoredAsync(items)).Count);
        Assert.Equal(items.Length, await Store.PruneAsync([Leaf.Hash], Token));
    }

    /// <summary>Stores items while <see cref="Top"/> is requested.</summary>
    private async Task AppendAsync(params TrieItem[] items)
    {
        await Store.WantRootAsync(TestTrie.Root(1, Top), Token);
        await Store.AppendAsync(items, Token);
    }

    /// <summary>Stores random items and keeps their roots.</summary>
    private async Task<StateRoot[]> FillAsync(TrieItem[] items)
    {
        StateRoot[] roots = [.. items.TakeLast(TestTrie.RootCount).Select((node, i) => TestTrie.Root((ulong)i, node))];
        foreach (StateRoot root in roots) await Store.WantRootAsync(root, Token);
        foreach (TrieItem[] group in items.Chunk(1_000)) await Store.AppendAsync(group, Token);
        foreach (StateRoot root in roots) await Store.AddRootAsync(root, Token);
        return roots;
    }

    private async Task<HashSet<Hash32>> StoredAsync(TrieItem[] items)
    {
        HashSet<Hash32> stored = [];
        foreach (TrieItem[] group in items.Chunk(StoreRules.CountMax))
        {
            IReadOnlyList<byte[]?> found = await Store.GetAsync([.. group.Select(i => i.Hash)], Token);
            for (int i = 0; i < group.Length; i++)
            {
                if (found[i] is null) continue;
                Assert.Equal(group[i].Bytes.ToArray(), found[i]);
                stored.Add(group[i].Hash);
            }
        }
        return stored;
    }
}
