using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Sync.Storing;

namespace OpSync.Modules.Heads.Following;

/// <summary>Checks once for the whole cluster that the store has a chain's safe and finalized heads with their ranks.</summary>
/// <remarks>While there is no confirmation, each silo reads the store itself.</remarks>
internal sealed class HeadConfirmation(IBlockStore store, BlockId genesis, TimeProvider time)
{
    /// <summary>Time for which a read confirms the heads.</summary>
    private static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(3);

    /// <summary>Unchanged heads are read again from this age on. The next tick of an idle grain is then still in time.</summary>
    private static readonly TimeSpan RefreshAge = TimeSpan.FromMilliseconds(900);

    private (BlockId? Safe, BlockId? Finalized) _heads;
    private long _readAt;
    private bool _isConfirmed;

    /// <summary>True if a recent read has confirmed exactly these safe and finalized heads.</summary>
    public bool Covers(ChainHeads heads) => _isConfirmed && _heads == TagsOf(heads) && time.GetElapsedTime(_readAt) < Lifetime;

    /// <summary>Reads the store, unless it was just read for the same heads.</summary>
    public async Task RefreshAsync(ChainHeads heads)
    {
        (BlockId? safe, BlockId? finalized) = TagsOf(heads);
        if (_heads == (safe, finalized) && time.GetElapsedTime(_readAt) < RefreshAge) return;

        long startedAt = time.GetTimestamp();
        ulong[] heights = CanonicalSnapshot.HeightsOf(genesis, safe, finalized);
        IReadOnlyList<CanonicalEntry> entries =
            heights.Length == 0 ? [] : await store.GetCanonicalEntriesAsync(heights, CancellationToken.None);
        _isConfirmed = new CanonicalSnapshot(genesis, entries).Confirms(safe, finalized);
        _heads = (safe, finalized);
        _readAt = startedAt;
    }

    private static (BlockId? Safe, BlockId? Finalized) TagsOf(ChainHeads heads) => (heads.Safe?.Id, heads.Finalized?.Id);
}
