using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Serving;
using OpSync.Contracts.StateSync;
using OpSync.Grains.Fetching;
using OpSync.Sync.Fetching;
using OpSync.Sync.Storing;
using Orleans.Concurrency;

namespace OpSync.Modules.State.Syncing;

/// <summary>
/// Reads accounts of stored states. A silo has up to one activation per core, and each handles many concurrent reads.
/// </summary>
[StatelessWorker]
[Reentrant]
[GrainType("statereader")]
internal sealed class StateReaderGrain(
    ITrieStores stores, IBlockStores blocks, SourceFailoverClient failoverClient, TimeProvider time)
    : Grain, IStateReaderGrain
{
    private static readonly SourceRetryOptions RetryOptions = new(TimeSpan.FromSeconds(10));

    /// <summary>Maximum number of endpoint errors to report.</summary>
    private const int ProblemsMax = 3;

    private ExecutionSourceCache? _clients;

    private ulong ChainId => ChainGrainKey.Parse(this);

    public async Task<StoredStates> GetStates()
    {
        if (await FindStoreAsync() is not { } store) return new StoredStates([]);
        IReadOnlyList<StateRoot> roots = await store.GetRootsAsync(CancellationToken.None);
        return new StoredStates([.. roots.Select(static r => new StoredState(r.Block, r.Root))]);
    }

    public async Task<StoredState?> Locate(ulong? number, Hash32? hash)
    {
        if (blocks.Find(ChainId) is not { } store || (await FindEndpointsAsync()).Length == 0) return null;
        BlockId? block = null;
        if (hash is { } wanted)
        {
            block = (await store.GetAsync(wanted, CancellationToken.None))?.Id;
        }
        else if (number is { } height && await store.GetCanonicalAsync(height, CancellationToken.None) is { } entry)
        {
            block = new BlockId(height, entry.Hash);
        }

        if (block is not { } found || await GrainFactory.GetReader(ChainId).GetRank(found) is null) return null;
        Hash32? root = await stores.FindRootAsync(ChainId, found, CancellationToken.None);
        return root is null ? null : new StoredState(found, root.Value);
    }

    public async Task<ProofNodes?> Prove(ProofQuery query)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(query.Slots.Length, ProofQuery.SlotsMax);
        if (await FindStoreAsync() is { } store && await ReadAsync(store, query) is { } stored) return stored;
        if (query.Block == default) return null;
        List<string> problems = [];
        await foreach ((PeerKey endpoint, PeerResponse response) in failoverClient.SendAsync(
            ChainId, new GetProofRequest(query), RetryOptions, await FindEndpointsAsync()))
        {
            if (response is { Outcome: FetchOutcome.NotAsked or FetchOutcome.OurFault, Problem.Length: 0 }) continue;

            // If this endpoint's proof is invalid, try the next one.
            Dictionary<Hash32, byte[]> nodes = [];
            byte[][] sent = response.Value as byte[][] ?? [];
            foreach (byte[] node in sent) nodes[Keccak256.Hash(node)] = node;
            if (response.Problem.Length == 0 && NewProof(query).TryAdvanceAll(nodes)) return new ProofNodes(sent);
            string problem = response.Problem.Length > 0
                ? response.Problem
                : "its proof does not lead to the state root of the block";
            if (problems.Count < ProblemsMax) problems.Add($"{endpoint.Value}: {problem}");
        }

        return problems.Count == 0 ? null : new ProofNodes([], string.Join("; ", problems));
    }

    public async Task<byte[]?> GetCode(Hash32 codeHash) => await FindStoreAsync() is { } store
        ? (await store.GetAsync([new StateItemKey(codeHash, IsCode: true).StoreKey], CancellationToken.None))[0]
        : null;

    private static AccountProof NewProof(ProofQuery query) =>
        new(query.Root, new Address(query.Address), [.. query.Slots.Select(s => (ReadOnlyMemory<byte>)s)]);

    private static async Task<ProofNodes?> ReadAsync(ITrieStore store, ProofQuery query)
    {
        AccountProof proof = NewProof(query);
        List<byte[]> nodes = [];
        while (proof.NeededNodes is { Count: > 0 } wanted)
        {
            IReadOnlyList<byte[]?> found = await store.GetAsync(wanted, CancellationToken.None);
            for (int i = 0; i < found.Count; i++)
            {
                if (found[i] is not { } node || !proof.TryAdvance(wanted[i], node)) return null;
                nodes.Add(node);
            }
        }

        return new ProofNodes([.. nodes]);
    }

    private async Task<PeerKey[]> FindEndpointsAsync()
    {
        _clients ??= new ExecutionSourceCache(GrainFactory, ChainId, time);
        return [.. (await _clients.FindAsync()).Where(static c => EndpointKey.Is(c.Value))];
    }

    private ValueTask<ITrieStore?> FindStoreAsync() => stores.FindAsync(ChainId, CancellationToken.None);
}
