using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.Modules.State.Tries;
using OpSync.Sync.Storing;

namespace OpSync.Cli.States;

/// <summary>Imports a state from a dump.</summary>
/// <remarks>
/// The root is marked as pending before the first item and as complete after the last. A killed run therefore leaves an
/// incomplete state, and the next run reuses what was stored.
/// </remarks>
/// <param name="root">The expected state root.</param>
internal sealed class StateImporter(ITrieStore store, StateRoot root, int groupCountMax = 4_096)
{
    private const int GroupBytesMax = 4 << 20;

    /// <summary>Maximum number of cached hashes of stored code. Most contracts share their code with others.</summary>
    private const int CodesMax = 65_536;

    private readonly StateImport _import = new(root.Root);
    private readonly List<TrieItem> _group = [];
    private readonly HashSet<Hash32> _codes = [];
    private int _groupBytes;

    public long Accounts => _import.Accounts;

    public long Slots => _import.Slots;

    /// <summary>Imports all items.</summary>
    /// <param name="cancellationToken">Cancels the import, which another run can resume.</param>
    /// <returns>Null on success, otherwise the error. On error, only data from an earlier run is kept.</returns>
    public async Task<string?> RunAsync(IStateItems items, CancellationToken cancellationToken)
    {
        bool isFirst = !await IsKnownAsync(cancellationToken);
        await store.WantRootAsync(root, cancellationToken);
        string? fault = await ReadAsync(items, cancellationToken);
        if (fault is null) await store.AddRootAsync(root, cancellationToken);
        else if (isFirst) await store.PruneAsync([root.Root], cancellationToken);
        return fault;
    }

    private async Task<bool> IsKnownAsync(CancellationToken cancellationToken) =>
        (await store.GetRootsAsync(cancellationToken)).Concat(await store.GetWantedRootsAsync(cancellationToken))
            .Any(r => r.Root == root.Root);

    private async Task<string?> ReadAsync(IStateItems items, CancellationToken cancellationToken)
    {
        while (await items.NextAsync(cancellationToken) is { } some)
        {
            foreach (StateDumpItem item in some)
            {
                await StoreAsync(_import.Take(item), cancellationToken);
                if (item is StateDumpItem.Account { HasSeparateCode: true, CodeHash: { } code }
                    && !await HasCodeAsync(code, cancellationToken))
                {
                    return $"Bytecodes lacks the code {code} of an account: a page is missing, or --len was too small.";
                }
            }

            // An error in the items before the truncation may identify the cause better.
            if (_import.Fault is { } wrong) return wrong;
        }

        if (items.Fault is { } broken) return broken;
        await StoreAsync(_import.Finish(), cancellationToken);
        if (_import.Fault is null) await FlushAsync(cancellationToken);
        return _import.Fault;
    }

    /// <summary>Checks for code that was imported before the accounts.</summary>
    private async ValueTask<bool> HasCodeAsync(Hash32 hash, CancellationToken cancellationToken)
    {
        if (_codes.Contains(hash)) return true;
        if (_codes.Count == 0) await FlushAsync(cancellationToken);
        if (_codes.Count == CodesMax) _codes.Clear();
        return (await store.GetAsync([StateAccount.CodeKey(hash)], cancellationToken))[0] is not null && _codes.Add(hash);
    }

    private async Task StoreAsync(IEnumerable<TrieItem> built, CancellationToken cancellationToken)
    {
        foreach (TrieItem item in built)
        {
            _group.Add(item);
            _groupBytes += item.Bytes.Length;
            if (_group.Count == groupCountMax || _groupBytes >= GroupBytesMax) await FlushAsync(cancellationToken);
        }
    }

    private async Task FlushAsync(CancellationToken cancellationToken)
    {
        await store.AppendAsync(_group, cancellationToken);
        _group.Clear();
        _groupBytes = 0;
    }
}
