using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.Modules.State.Tries;
using OpSync.Sync.Storing;

namespace OpSync.Cli.States;

/// <summary>Traverses a stored state from the first account to the last, verifying every hash.</summary>
internal sealed class StateReader(ITrieStore store, Hash32 root)
{
    /// <summary>Maximum lookups per batch. Each may return 48 KiB of code.</summary>
    private const int LookupsMax = 256;

    private const int PreimagesMax = 4_096;

    private readonly StateWalk _walk = new(root);
    private readonly List<StateDumpItem> _items = [];

    public long Accounts { get; private set; }

    public long Slots { get; private set; }

    public string? Fault => _walk.Fault;

    /// <returns>
    /// The next items, with slots before their account, valid until the next call. Null at the end or on an error.
    /// </returns>
    public async ValueTask<IReadOnlyList<StateDumpItem>?> ReadAsync(CancellationToken cancellationToken)
    {
        _items.Clear();
        if (_walk.IsDone || _walk.Fault is not null) return null;
        IReadOnlyList<Hash32> wanted = _walk.NextKeys(LookupsMax);
        if (wanted.Count > 0) _walk.Take(await store.GetAsync(wanted, cancellationToken));
        _walk.Read(_items);
        if (_walk.Fault is not null) return null;
        Accounts += _items.Count(static i => i is StateDumpItem.Account);
        Slots += _items.Count(static i => i is StateDumpItem.Slot);
        return _items;
    }

    /// <summary>Adds the address or storage key preimage to items, if the store has it.</summary>
    public async ValueTask<IReadOnlyList<StateDumpItem>> NameAsync(
        IReadOnlyList<StateDumpItem> items, CancellationToken cancellationToken)
    {
        List<StateDumpItem> named = new(items.Count);
        foreach (StateDumpItem[] some in items.Chunk(PreimagesMax))
        {
            Hash32[] keys = [.. some.Select(KeyOf)];
            IReadOnlyList<byte[]?> found = await store.GetAsync(keys, cancellationToken);
            for (int i = 0; i < some.Length; i++)
                named.Add(found[i] is { } bytes && Keccak256.Hash(bytes) == keys[i] ? Name(some[i], bytes) : some[i]);
        }

        return named;
    }

    private static Hash32 KeyOf(StateDumpItem item) => item switch
    {
        StateDumpItem.Account account => account.Key,
        StateDumpItem.Slot slot => slot.Key,
        StateDumpItem.Root or StateDumpItem.Bytecode => default,
    };

    private static StateDumpItem Name(StateDumpItem item, byte[] preimage) => item switch
    {
        StateDumpItem.Account account when preimage.Length == Address.Size => account with { Address = new Address(preimage) },
        StateDumpItem.Slot slot when preimage.Length == Hash32.Size => slot with { Preimage = new Hash32(preimage) },
        _ => item,
    };
}
