using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.Demo.Samples;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Chains;
using OpSync.Silo.Serving;
using OpSync.Silo.Storing;
using OpSync.SimulationKit;
using OpSync.Storage;
using OpSync.Sync.Storing;

namespace OpSync.Bench.Micro.States;

/// <summary>
/// Three sources for one state: an honest one, a slow one that serves 32 nodes twice a second, and one that forges its responses.
/// </summary>
internal sealed class GivingSide : IAsyncDisposable
{
    private static readonly ServeOptions Quick = new()
    {
        PeerRate = 10_000,
        PeerBurst = 10_000,
        TotalRate = 10_000,
        TotalBurst = 10_000,
    };

    private static readonly ServeOptions Slow = new()
    {
        PeerRate = 2,
        PeerBurst = 2,
        Bulk = new BulkOptions { NodesPerBlock = 32 },
    };

    private readonly DataDirectory _directory;
    private readonly List<(PeerIdentity Identity, ServeNode Node)> _sources = [];
    private long _given;
    private long _forged;

    private GivingSide(DataDirectory directory, SampleChain chain, StateRoot root) =>
        (_directory, Chain, Root) = (directory, chain, root);

    /// <summary>The chain whose blocks carry the state root.</summary>
    public SampleChain Chain { get; }

    public StateRoot Root { get; }

    public IEnumerable<Multiaddr> Addresses => _sources.Select(static s => s.Node.Addresses[0]);

    /// <summary>Total bytes of trie nodes and code served by all three sources.</summary>
    public long Given => _given;

    /// <summary>Number of served bytes that were forged.</summary>
    public long Forged => _forged;

    public static async Task<GivingSide> StartAsync(string path, SampleState state)
    {
        Hash32 root = state.Items().Last().Key.Hash;   // the root must be requested before anything is stored
        SampleChain chain = ChainOf(root);
        BlockId block = chain.Blocks(1).Single().Facts.Id;
        GivingSide made = new(
            DataDirectory.OpenWriter(path, ChainIdentity.Of(chain.Spec)), chain,
            new StateRoot(block, root));
        ITrieStore store = made._directory.OpenTrie(TrieLinks.Below);
        await store.WantRootAsync(made.Root, default);
        foreach ((StateItemKey Key, byte[] Bytes)[] part in state.Items().Chunk(4_096))
        {
            await store.AppendAsync(
                [
                    .. part.Select(
                        i => new TrieItem(i.Key.StoreKey, i.Bytes, i.Key.IsCode ? TrieItemKind.Code : TrieItemKind.Node))
                ],
                default);
        }

        await store.AddRootAsync(made.Root, default);
        await made.AddAsync(store, Quick, isLying: false);
        await made.AddAsync(store, Slow, isLying: false);
        await made.AddAsync(store, Quick, isLying: true);
        return made;
    }

    /// <summary>Returns a chain whose blocks have this state root.</summary>
    public static SampleChain ChainOf(Hash32 root) =>
        new(new SampleChainOptions { Profile = SampleProfile.Small, StateRoot = root });

    public async ValueTask DisposeAsync()
    {
        foreach ((PeerIdentity identity, ServeNode node) in _sources)
        {
            await node.DisposeAsync();
            identity.Dispose();
        }

        await _directory.DisposeAsync();
    }

    private async Task AddAsync(ITrieStore store, ServeOptions options, bool isLying)
    {
        ITrieStore watched = StubProxy.Over(store, (method, args) => method.Name == nameof(ITrieStore.GetAsync)
            ? new ValueTask<IReadOnlyList<byte[]?>>(GetAsync((IReadOnlyList<Hash32>)args[0]!)) : null);
        ServedChain chain = new(Chain.Spec, _directory.Blocks)
        {
            Tries = new StateTries((_, _) => Task.FromResult<ITrieStore?>(watched)),
        };
        PeerIdentity identity = PeerIdentity.Create(KeyType.Ed25519);
        Multiaddr.TryParse("/ip4/127.0.0.1/tcp/0", out Multiaddr? listen);
        _sources.Add((identity, await ServeNode.StartAsync(
            new ChainRegistry([chain]), identity, [listen!], options, new SwarmOptions(), TimeProvider.System,
            NullLogger.Instance, default)));

        async Task<IReadOnlyList<byte[]?>> GetAsync(IReadOnlyList<Hash32> keys)
        {
            IReadOnlyList<byte[]?> found = await store.GetAsync(keys, default);
            long bytes = found.Sum(static f => f?.Length ?? 0);
            Interlocked.Add(ref _given, bytes);
            if (!isLying) return found;
            Interlocked.Add(ref _forged, bytes);
            foreach (byte[]? item in found) item?[0] ^= 1;
            return found;
        }
    }
}
