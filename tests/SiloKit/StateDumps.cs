using System.Text;
using OpSync.Codec.StateTrie;
using OpSync.Modules.State.Tries;
using OpSync.Storage;
using OpSync.Sync.Storing;
using Xunit;

namespace OpSync.SiloKit;

/// <summary>Stores states from their dumps.</summary>
internal static class StateDumps
{
    /// <summary>Stores a state. Fails unless the dump matches its root.</summary>
    public static async Task StoreAsync(DataDirectory directory, StateRoot root, string text, CancellationToken cancellationToken)
    {
        List<StateDumpItem> dump = [];
        Assert.Null(new StateDumpReader().Read(Encoding.UTF8.GetBytes(text), isLast: true, dump));
        StateImport import = new(root.Root);
        TrieItem[] items = [.. dump.SelectMany(import.Take), .. import.Finish()];
        Assert.Null(import.Fault);
        ITrieStore states = directory.OpenTrie(TrieLinks.Below);
        await states.WantRootAsync(root, cancellationToken);
        foreach (TrieItem[] some in items.Chunk(4_096)) await states.AppendAsync(some, cancellationToken);
        await states.AddRootAsync(root, cancellationToken);
    }
}
