using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Cli.Tests.States;

/// <summary>A store that simulates a process exit after a number of commits.</summary>
internal sealed class EndingTrieStore(ITrieStore inner, int appendsMax) : ITrieStore
{
    private int _appends;

    public async ValueTask AppendAsync(IReadOnlyList<TrieItem> items, CancellationToken cancellationToken)
    {
        await inner.AppendAsync(items, cancellationToken);
        if (++_appends == appendsMax) throw new EndException();
    }

    public ValueTask<IReadOnlyList<byte[]?>> GetAsync(IReadOnlyList<Hash32> hashes, CancellationToken cancellationToken) =>
        inner.GetAsync(hashes, cancellationToken);

    public ValueTask<IReadOnlyList<bool>> HasAsync(IReadOnlyList<Hash32> hashes, CancellationToken cancellationToken) =>
        inner.HasAsync(hashes, cancellationToken);

    public ValueTask WantRootAsync(StateRoot root, CancellationToken cancellationToken) =>
        inner.WantRootAsync(root, cancellationToken);

    public ValueTask<IReadOnlyList<StateRoot>> GetWantedRootsAsync(CancellationToken cancellationToken) =>
        inner.GetWantedRootsAsync(cancellationToken);

    public ValueTask AddRootAsync(StateRoot root, CancellationToken cancellationToken) =>
        inner.AddRootAsync(root, cancellationToken);

    public ValueTask<IReadOnlyList<StateRoot>> GetRootsAsync(CancellationToken cancellationToken) =>
        inner.GetRootsAsync(cancellationToken);

    public ValueTask<long> PruneAsync(
        IReadOnlyList<Hash32> roots, Action<double> progress, CancellationToken cancellationToken) =>
        inner.PruneAsync(roots, progress, cancellationToken);

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    internal sealed class EndException : Exception;
}
