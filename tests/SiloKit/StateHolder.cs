using OpSync.Codec.StateTrie;
using OpSync.Silo.Chains;
using OpSync.Silo.Storing;
using OpSync.Storage;
using OpSync.Sync.Storing;
using OpSync.TestKit;

namespace OpSync.SiloKit;

/// <summary>A data directory with a complete state.</summary>
internal sealed class StateHolder : IAsyncDisposable
{
    private readonly string _path = System.IO.Directory.CreateTempSubdirectory("opsync-states-").FullName;

    private StateHolder() =>
        Directory = DataDirectory.OpenWriter(_path, new ChainIdentity(TestChain.Id, TestChain.Right.HashAt(0)));

    public DataDirectory Directory { get; }

    public ServedChain Chain => new(TestChain.Right.Spec, Directory.Blocks) { Tries = StateTries.In(Directory) };

    public static async Task<StateHolder> MakeAsync(TestState? state = null)
    {
        StateHolder made = new();
        if (state is null) return made;
        StateRoot root = new(TestChain.Right.IdAt(1), state.Root);
        ITrieStore store = made.Directory.OpenTrie(TrieLinks.Below);
        await store.WantRootAsync(root, CancellationToken.None);

        // The items are in creation order, with children before their parents.
        foreach (KeyValuePair<StateItemKey, byte[]>[] part in state.Items.Chunk(4_096))
        {
            await store.AppendAsync(
                [
                    .. part.Select(
                        i => new TrieItem(i.Key.StoreKey, i.Value, i.Key.IsCode ? TrieItemKind.Code : TrieItemKind.Node))
                ],
                CancellationToken.None);
        }

        await store.AddRootAsync(root, CancellationToken.None);
        return made;
    }

    public async ValueTask DisposeAsync()
    {
        await Directory.DisposeAsync();
        System.IO.Directory.Delete(_path, recursive: true);
    }
}
