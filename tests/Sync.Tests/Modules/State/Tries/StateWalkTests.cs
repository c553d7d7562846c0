using System.Buffers;
using System.Text;
using System.Text.Json.Nodes;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.Modules.State.Tries;
using OpSync.TestKit;

namespace OpSync.Sync.Tests.Modules.State.Tries;

public class StateWalkTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(7)]
    [InlineData(1_000)]
    public void Dump_of_a_stored_state_imports_as_the_same_state(int lookups)
    {
        TestState state = new(1, 300, 60);
        Dictionary<Hash32, byte[]> store = state.Items.ToDictionary(i => i.Key.StoreKey, i => i.Value);
        var (dump, fault) = Dump(state.Root, store, lookups);
        Assert.Null(fault);
        var (_, again, wrong) = DevnetState.Import(dump, state.Root);
        Assert.Null(wrong);
        Assert.Equal(store.Keys.Order(), again.Keys.Order());
    }

    [Fact]
    public void Dump_has_the_accounts_of_geth_in_the_same_order()
    {
        string[] expected = DevnetState.Dump.TrimEnd().Split('\n');
        Hash32 root = Hash32.Parse(JsonNode.Parse(expected[0])!["root"]!.GetValue<string>());
        string[] lines = Dump(root, DevnetState.Import(DevnetState.Dump, root).Store, 100).Dump.TrimEnd().Split('\n');
        Assert.Equal(expected.Length, lines.Length);
        for (int i = 0; i < lines.Length; i++)
        {
            JsonObject geth = JsonNode.Parse(expected[i])!.AsObject(), ours = JsonNode.Parse(lines[i])!.AsObject();
            Assert.Equal(geth["storage"]?.AsObject().Count, ours["hashedStorage"]?.AsObject().Count);
            foreach (string name in new[] { "storage", "address" }) geth.Remove(name);
            ours.Remove("hashedStorage");
            Assert.True(JsonNode.DeepEquals(geth, ours), $"{geth}\nis not\n{ours}");
        }
    }

    [Fact]
    public void Missing_or_corrupt_item_is_reported_with_its_hash()
    {
        TestState state = new(2, 25, 20);
        Dictionary<Hash32, byte[]> store = state.Items.ToDictionary(i => i.Key.StoreKey, i => i.Value);
        foreach (StateItemKey key in state.Items.Keys)
        {
            byte[] bytes = store[key.StoreKey];
            store.Remove(key.StoreKey);
            Assert.Equal($"The state is incomplete: {key.Hash} is missing.", Dump(state.Root, store, 10).Fault);
            store[key.StoreKey] = [.. bytes[..^1], (byte)(bytes[^1] ^ 1)];
            Assert.Equal($"The state is damaged: {key.Hash} does not match its content.", Dump(state.Root, store, 10).Fault);
            store[key.StoreKey] = bytes;
        }

        Assert.Null(Dump(state.Root, store, 10).Fault);
        Assert.Null(Dump(StateAccount.EmptyRoot, store, 10).Fault);
    }

    private static (string Dump, string? Fault) Dump(Hash32 root, Dictionary<Hash32, byte[]> store, int lookups)
    {
        ArrayBufferWriter<byte> text = new();
        using StateDumpWriter writer = new(text);
        writer.Write(new StateDumpItem.Root(root));
        StateWalk walk = new(root);
        List<StateDumpItem> items = [];
        while (!walk.IsDone && walk.Fault is null)
        {
            walk.Take([.. walk.NextKeys(lookups).Select(k => store.GetValueOrDefault(k))]);
            walk.Read(items);
            foreach (StateDumpItem item in items) writer.Write(item);
            items.Clear();
        }

        return (Encoding.UTF8.GetString(text.WrittenSpan), walk.Fault);
    }
}
