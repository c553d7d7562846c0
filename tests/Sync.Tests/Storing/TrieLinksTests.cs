using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.Sync.Storing;
using OpSync.TestKit;

namespace OpSync.Sync.Tests.Storing;

public class TrieLinksTests
{
    [Fact]
    public void Links_from_a_root_reach_all_of_its_state_and_nothing_else()
    {
        TestState state = new(3, 300, 60);
        HashSet<Hash32> first = Reach(state);
        Assert.Equal(state.Items.Keys.Select(k => k.StoreKey).ToHashSet(), first);
        state.Change(20);
        HashSet<Hash32> second = Reach(state);
        Assert.Equal(TestState.Count(state.Root, state.Items.ToDictionary(i => i.Key.StoreKey, i => i.Value)), second.Count);
        Assert.NotEmpty(first.Except(second));
    }

    [Fact]
    public void Embedded_nodes_are_followed_at_any_depth()
    {
        // Two storage keys that differ only in the last nibble have tiny leaves, embedded in a branch at depth 63.
        TestState state = new(4, 10, 5);
        byte[] key = Enumerable.Repeat((byte)0x77, Hash32.Size).ToArray();
        Hash32 one = new(key);
        key[^1] ^= 1;
        state.Add([1, 2, 3], (one, 1), (new Hash32(key), 2));
        Assert.Equal(
            TestState.Count(state.Root, state.Items.ToDictionary(i => i.Key.StoreKey, i => i.Value)), Reach(state).Count);
    }

    [Fact]
    public void Invalid_node_bytes_are_rejected() =>
        Assert.Throws<InvalidDataException>(() => TrieLinks.Below(new byte[] { 0xc1, 0x80 }));

    private static HashSet<Hash32> Reach(TestState state)
    {
        Dictionary<Hash32, (StateItemKey Key, byte[] Bytes)> store = state.Items.ToDictionary(
            i => i.Key.StoreKey, i => (i.Key, i.Value));
        HashSet<Hash32> seen = [];
        Stack<Hash32> ahead = new([state.Root]);
        while (ahead.TryPop(out Hash32 hash))
        {
            if (!seen.Add(hash) || store[hash].Key.IsCode) continue;
            foreach (Hash32 below in TrieLinks.Below(store[hash].Bytes)) ahead.Push(below);
        }

        return seen;
    }
}
