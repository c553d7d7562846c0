using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using OpSync.Silo.Chains;
using OpSync.Sync.Storing;

namespace OpSync.Modules.Fleet.Payloads;

/// <summary>The view of the stored chain that node drivers read.</summary>
/// <param name="ownWaits">Measures the reads of a node's step; null outside a step.</param>
internal sealed class StoredView(
    ServedChain chain, CanonicalReader canonical, StoreReadGuard guard, StoreAccess access, OwnWaitTimer? ownWaits,
    CancellationToken cancellationToken) : INodeStore
{
    /// <summary>Below <see cref="PendingCallStatus.ResponseGracePeriod"/>, after which the node's status is stale.</summary>
    public static readonly TimeSpan LookupTimeout = TimeSpan.FromSeconds(4);

    public BlockId Genesis => chain.Spec.Genesis;

    public ValueTask<CanonicalEntry?> FindAsync(ulong number) =>
        GuardAsync(token => canonical.FindAsync(chain.Store, number, token));

    public ValueTask<IReadOnlyList<CanonicalEntry>> FindEntriesAsync(IReadOnlyList<ulong> numbers) =>
        GuardAsync(token => canonical.FindEntriesAsync(chain.Store, numbers, token));

    public async ValueTask<ulong> FindRunEndAsync(ulong number)
    {
        IReadOnlyList<BlockRun> runs = await GuardAsync(
            token => canonical.ReadRunsAsync(chain.Store, number, token)).ConfigureAwait(false);
        return runs is [var run, ..] && run.Range.First == number ? run.Range.Last : number;
    }

    public ValueTask<StoredBlock?> GetAsync(BlockId block) =>
        GuardAsync(token => chain.Store.GetAsync(block.Hash, token));

    public ValueTask<IReadOnlyList<BlockLink>> ReadLinksAsync(BlockRange range) =>
        GuardAsync(token => canonical.ReadLinksAsync(chain.Store, range, token));

    /// <summary>Returns the highest stored block, or null.</summary>
    public ValueTask<BlockId?> FindHighestAsync() =>
        GuardAsync(token => chain.Store.GetHeadAsync(TrustRank.Signed, token));

    private async ValueTask<T> GuardAsync<T>(Func<CancellationToken, ValueTask<T>> read)
    {
        TimeSpan timeout = access == StoreAccess.Normal ? LookupTimeout : StoreReadGuard.BriefTimeout;
        ownWaits?.Start();
        try
        {
            return await guard.ReadAsync(read, timeout, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            ownWaits?.Stop();
        }
    }
}
