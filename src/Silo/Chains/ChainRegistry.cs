using OpSync.Codec.Bulk;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;
using OpSync.Sync.Storing;

namespace OpSync.Silo.Chains;

/// <summary>The chains of this silo, with their rules and their stores. Fixed once the silo runs.</summary>
public sealed class ChainRegistry : IBlockStores, ITrieStores
{
    private readonly Dictionary<ulong, ServedChain> _chains;

    /// <summary>Creates the registry.</summary>
    /// <param name="chains">At least one chain, without duplicates.</param>
    public ChainRegistry(IEnumerable<ServedChain> chains) => _chains = chains.ToDictionary(c => c.Spec.ChainId);

    public IReadOnlyCollection<ulong> ChainIds => _chains.Keys;

    public IReadOnlyCollection<ServedChain> Chains => _chains.Values;

    /// <summary>A chain of this silo.</summary>
    /// <exception cref="KeyNotFoundException">It is not served here: callers check with <see cref="Find"/> first.</exception>
    public ServedChain Get(ulong chainId) => _chains[chainId];

    public RetentionPolicy? RetentionOf(ulong chainId) => _chains.GetValueOrDefault(chainId)?.Options.Retention;

    public long? CallerQuotaOf(ulong chainId) => _chains.GetValueOrDefault(chainId)?.Options.CallerQuota;

    public IEnumerable<BlockId> AnchorsOf(ulong chainId) => _chains.GetValueOrDefault(chainId)?.Options.Anchors ?? [];

    public IEnumerable<PeerKey> EndpointsOf(ulong chainId) =>
        _chains.TryGetValue(chainId, out ServedChain? chain) ? chain.Options.Endpoints.Select(static e => e.Key) : [];

    public IEnumerable<PeerKey> ConfiguredSourcesOf(ulong chainId) =>
        _chains.GetValueOrDefault(chainId)?.Options.ConfiguredSourceIds.Select(static id => new PeerKey(id)) ?? [];

    public RetentionPolicy? ReceiptRetentionOf(ulong chainId) =>
        _chains.TryGetValue(chainId, out ServedChain? chain) ? chain.Options.Receipts : RetentionPolicy.Nothing;

    public bool IsRetentionReloaded(ulong chainId) => _chains.GetValueOrDefault(chainId)?.IsRetentionReloaded == true;

    public ChainSpec? SpecOf(ulong chainId) => _chains.GetValueOrDefault(chainId)?.Spec;

    public IBlockStore? Find(ulong chainId) => _chains.GetValueOrDefault(chainId)?.Store;

    public ValueTask<ITrieStore?> FindAsync(ulong chainId, CancellationToken cancellationToken) =>
        _chains.GetValueOrDefault(chainId)?.Tries?.FindAsync(create: false, cancellationToken) ?? default;

    public ValueTask<ITrieStore?> GetOrCreateAsync(ulong chainId, CancellationToken cancellationToken) =>
        _chains.GetValueOrDefault(chainId)?.Tries?.FindAsync(create: true, cancellationToken) ?? default;

    public bool IsFollowed(ulong chainId) =>
        _chains.GetValueOrDefault(chainId) is { Tries: not null, Options.Following.KeepsStates: true };

    public async Task<Hash32?> FindRootAsync(ulong chainId, BlockId block, CancellationToken cancellationToken)
    {
        if (_chains.GetValueOrDefault(chainId) is not { } chain) return null;
        StoredBlock? stored = await chain.Store.GetAsync(block.Hash, cancellationToken).ConfigureAwait(false);
        if (stored is null || stored.Number != block.Number) return null;
        byte[] header = new byte[BlockHeaderView.SizeMax];
        int length = HeaderExtractor.Extract(chain.Spec, stored.Wire.Span, block, header);

        // Parent, uncles and beneficiary come before it.
        RlpReader outer = new(header.AsSpan(0, length));
        return outer.TryReadList(out RlpReader fields)
            && fields.TryReadString(out _) && fields.TryReadString(out _) && fields.TryReadString(out _)
            && fields.TryReadString(out ReadOnlySpan<byte> root, Hash32.Size) ? new Hash32(root) : null;
    }

    public string? RulesOf(ulong chainId) => _chains.GetValueOrDefault(chainId)?.Rules;
}
