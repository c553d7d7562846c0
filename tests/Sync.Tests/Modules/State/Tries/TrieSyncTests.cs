using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.Modules.State.Tries;
using OpSync.Sync.Storing;
using OpSync.TestKit;

namespace OpSync.Sync.Tests.Modules.State.Tries;

public class TrieSyncTests
{
    [Fact]
    public void Any_response_order_and_crashes_yield_the_same_state_without_refetching_stored_items()
    {
        for (int round = 0; round < Rounds.Of(60, 2_000); round++)
        {
            Random random = Seeds.Create(round);
            TestState state = new(round, random.Next(1, 120), 40);
            Dictionary<Hash32, byte[]> store = [];
            int crashes = random.Next(6);
            while (!Run(state, store, random, steps: crashes-- > 0 ? random.Next(1, 200) : int.MaxValue))
            {
                // A stored node implies that its whole subtree is stored, regardless of when the process died.
                IEnumerable<Hash32> nodes = store.Keys.Where(k => state.Items.ContainsKey(new StateItemKey(k, false)));
                foreach (Hash32 key in nodes.OrderBy(_ => random.Next()).Take(20))
                    AssertWhole(key, state, store);
                if (random.Next(2) == 0) state.Change(random.Next(1, 5));
            }

            TestState.Count(state.Root, store);
        }
    }

    [Fact]
    public void Root_change_during_a_sync_keeps_the_fetched_items()
    {
        TestState state = new(7, 400, 30);
        TrieSync trie = new();
        Dictionary<Hash32, byte[]> store = [];
        Dictionary<StateItemKey, int> fetched = [];
        trie.Begin(state.Root);
        for (int step = 0; !trie.IsComplete; step++)
        {
            if (step is 20 or 40 or 60)
            {
                state.Change(3);
                trie.Begin(state.Root);
            }

            Look(trie, store);
            List<StateItemKey> items = [];
            trie.TakeMissing(16, items);
            foreach (StateItemKey key in items)
            {
                fetched[key] = fetched.GetValueOrDefault(key) + 1;
                Assert.Equal(TrieDeliveryResult.Processed, trie.Process(key.Hash, state.Items[key]));
            }

            Save(trie, store, int.MaxValue);
        }

        Assert.All(fetched, f => Assert.Equal(1, f.Value));
        TestState.Count(state.Root, store);
    }

    [Fact]
    public void Missing_items_come_deepest_first_and_from_left_to_right()
    {
        TestState state = new(3, 2_000, 0);
        TrieSync trie = new();
        trie.Begin(state.Root);
        byte[] root = state.Items[new StateItemKey(state.Root, false)];
        Assert.True(TrieNodeView.TryRead(root, 0, out TrieNodeView branch));
        Assert.Equal([state.Root], Next(trie, 10).Select(k => k.Hash));
        trie.Process(state.Root, root);
        StateItemKey[] children = [.. Next(trie, 3)];
        Assert.Equal([branch.ChildAt(0).Hash, branch.ChildAt(1).Hash, branch.ChildAt(2).Hash], children.Select(k => k.Hash));

        // The second child's descendants come before its siblings.
        trie.Process(children[1].Hash, state.Items[children[1]]);
        Assert.True(TrieNodeView.TryRead(state.Items[children[1]], 1, out TrieNodeView second));
        Assert.Equal([second.ChildAt(0).Hash, second.ChildAt(1).Hash], Next(trie, 2).Select(k => k.Hash));
    }

    [Fact]
    public void Unrequested_duplicate_and_malformed_items_are_distinguished()
    {
        TestState state = new(4, 50, 5);
        TrieSync trie = new();
        trie.Begin(state.Root);
        byte[] root = state.Items[new StateItemKey(state.Root, false)];
        Assert.Equal(TrieDeliveryResult.NotRequested, trie.Process(Keccak256.Hash([1]), new byte[] { 1 }));
        Assert.Equal(TrieDeliveryResult.Processed, trie.Process(state.Root, root));
        Assert.Equal(TrieDeliveryResult.AlreadyProcessed, trie.Process(state.Root, root));

        // Contract code is not a valid state root.
        StateItemKey code = state.Items.Keys.First(k => k.IsCode);
        trie.Begin(code.Hash);
        Assert.Equal(TrieDeliveryResult.Malformed, trie.Process(code.Hash, state.Items[code]));
        Assert.False(trie.IsComplete);
    }

    [Fact]
    public void Empty_state_is_complete_immediately()
    {
        TrieSync trie = new();
        trie.Begin(StateAccount.EmptyRoot);
        Assert.True(trie.IsComplete);
        Assert.Equal(1, trie.ShareDone);
    }

    [Fact]
    public void Code_equal_to_a_storage_trie_node_does_not_mark_its_subtree_complete()
    {
        // A contract's owner knows its storage and can deploy the storage root node as another contract's code.
        TestState state = new(5, 30, 5);
        (Hash32, ulong)[] slots = [.. Enumerable.Range(0, 200).Select(i => (Keccak256.Hash(BitConverter.GetBytes(i)), 1UL))];
        StateTrieBuilder builder = new((in Hash32 _, ReadOnlySpan<byte> _) => { });
        foreach ((Hash32 key, ulong value) in slots.Order()) builder.Add(key, [(byte)value]);
        Hash32 storage = builder.Finish();
        state.Add([1, 2, 3], slots);
        state.Add(state.Items[new StateItemKey(storage, IsCode: false)]);

        for (int round = 0; round < 20; round++)
        {
            Dictionary<Hash32, byte[]> store = [];
            Random random = Seeds.Create(round);
            while (!Run(state, store, random, random.Next(1, 60)))
            {
            }

            TestState.Count(state.Root, store);
        }
    }

    [Theory]
    [InlineData("huge contract", 3, 0, 30_000)]
    [InlineData("wide level", 20_000, 0, 0)]
    [InlineData("many contracts", 2_000, 60, 0)]
    public void Memory_stays_bounded_for_a_huge_contract_a_wide_trie_and_many_contracts(
        string shape, int accounts, int slotsMax, int hugeSlots)
    {
        const long BytesMax = 1 << 20, Way = 256 << 10, Codes = 64 << 10;
        TestState state = new(6, accounts, slotsMax, hugeSlots);
        TrieSync trie = new(BytesMax);
        Dictionary<Hash32, byte[]> store = [];
        long most = 0;
        trie.Begin(state.Root);
        while (!trie.IsComplete)
        {
            Look(trie, store);
            List<StateItemKey> items = [];
            trie.TakeMissing(1_000, items);
            Assert.True(items.Count > 0 || trie.NotDurable > 0, $"No progress: {shape}");
            foreach (StateItemKey key in items)
                Assert.Equal(TrieDeliveryResult.Processed, trie.Process(key.Hash, state.Items[key]));
            most = Math.Max(most, trie.Bytes);
            Save(trie, store, 100_000);
        }

        Assert.InRange(most, BytesMax / 4, BytesMax + Way + Codes);
        Assert.Equal(0, trie.Bytes);
        Assert.Equal(1, trie.ShareDone, 1e-9);
        TestState.Count(state.Root, store);
    }

    [Fact]
    public void Progress_grows_monotonically_and_is_recovered_after_a_restart()
    {
        TestState state = new(8, 1_000, 20);
        Dictionary<Hash32, byte[]> store = [];
        double before = 0;
        TrieSync trie = new();
        trie.Begin(state.Root);
        for (int step = 0; before < 0.5; step++)
        {
            Step(trie, state, store, 10, int.MaxValue);
            Assert.InRange(trie.ShareDone, before - 1e-9, 1);
            before = trie.ShareDone;
        }

        TrieSync next = new();
        next.Begin(state.Root);
        int asked = 0;
        while (next.ShareDone < before - 0.02) asked += Step(next, state, store, 10, int.MaxValue);
        Assert.InRange(asked, 1, 60);
    }

    /// <summary>Runs until the state is complete or the simulated process crashes.</summary>
    private static bool Run(TestState state, Dictionary<Hash32, byte[]> store, Random random, int steps)
    {
        TrieSync trie = new(1 << 20);
        trie.Begin(state.Root);
        List<StateItemKey> open = [];
        HashSet<Hash32> stored = [.. store.Keys];
        while (!trie.IsComplete)
        {
            if (steps-- == 0) return false;
            Look(trie, store);
            trie.TakeMissing(random.Next(1, 50), open);
            Assert.DoesNotContain(open, k => stored.Contains(k.StoreKey));
            foreach (StateItemKey key in open.OrderBy(_ => random.Next()).Take(random.Next(1, 40)).ToArray())
            {
                if (random.Next(8) == 0) continue;   // delayed response
                open.Remove(key);
                TrieDeliveryResult verdict = trie.Process(key.Hash, state.Items[key]);
                Assert.True(verdict is TrieDeliveryResult.Processed or TrieDeliveryResult.AlreadyProcessed, $"{verdict}");
            }

            // At worst, a crash in mid-batch persists only a prefix of the batch.
            if (random.Next(3) == 0) Save(trie, store, random.Next(1, 5_000));
        }

        return true;
    }

    private static int Step(TrieSync trie, TestState state, Dictionary<Hash32, byte[]> store, int max, int bytesMax)
    {
        Look(trie, store);
        List<StateItemKey> items = [];
        trie.TakeMissing(max, items);
        foreach (StateItemKey key in items) trie.Process(key.Hash, state.Items[key]);
        Save(trie, store, bytesMax);
        return items.Count;
    }

    private static List<StateItemKey> Next(TrieSync trie, int max)
    {
        Look(trie, new Dictionary<Hash32, byte[]>());
        List<StateItemKey> items = [];
        trie.TakeMissing(max, items);
        return items;
    }

    private static void Look(TrieSync trie, Dictionary<Hash32, byte[]> store)
    {
        List<Hash32> keys = [];
        trie.TakeLookups(int.MaxValue, keys);
        foreach (Hash32 key in keys) trie.OnLookupCompleted(key, store.ContainsKey(key));
    }

    private static void Save(TrieSync trie, Dictionary<Hash32, byte[]> store, int bytesMax)
    {
        List<TrieItem> items = [];
        trie.TakeFinished(bytesMax, items);
        foreach (TrieItem item in items)
        {
            store[item.Hash] = item.Bytes.ToArray();
            trie.OnStored(in item);
        }
    }

    private static void AssertWhole(Hash32 key, TestState state, Dictionary<Hash32, byte[]> store)
    {
        int depth = Enumerable.Range(0, 65).First(d => TrieNodeView.TryRead(store[key], d, out _));
        Assert.True(TrieNodeView.TryRead(store[key], depth, out TrieNodeView view));
        for (int i = 0; i < TrieNodeView.Radix && view.Kind == TrieNodeKind.Branch; i++)
        {
            TrieChild child = view.ChildAt(i);
            if (child.IsHash) Assert.True(store.ContainsKey(child.Hash), $"A child of {key} is missing, of {state.Root}.");
        }

        if (view.Kind == TrieNodeKind.Leaf && StateAccount.TryRead(view.Value, out StateAccount account))
        {
            Assert.True(!account.HasCode || store.ContainsKey(StateAccount.CodeKey(account.CodeHash)));
            Assert.True(!account.HasStorage || store.ContainsKey(account.StorageRoot));
        }
    }
}
