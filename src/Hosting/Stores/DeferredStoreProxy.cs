using System.Reflection;
using OpSync.Silo.Storing;
using OpSync.Storage;
using OpSync.Sync.Storing;

namespace OpSync.Hosting.Stores;

/// <summary>
/// Proxy for a chain's store that could not be opened at startup because its disk is missing, full or hung, or a file is corrupt.
/// The tip path and the other chains run without it. Opening is retried; until it succeeds, calls fail with the reason.
/// </summary>
internal class DeferredStoreProxy : DispatchProxy
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan CloseMax = TimeSpan.FromSeconds(2);

    private readonly Lock _lock = new();
    private ChainIdentity _chain;
    private Func<Task<ChainStore>> _open = null!;
    private Task _opening = Task.CompletedTask;
    private long _triedAt = TimeProvider.System.GetTimestamp();
    private volatile ChainStore? _store;
    private volatile string _reason = "";

    /// <param name="open">Opens the store.</param>
    /// <param name="first">The first attempt, which has failed or is still running.</param>
    /// <param name="reason">The error message while that attempt is running.</param>
    public static ChainStore Create(ChainIdentity chain, Func<Task<ChainStore>> open, Task<ChainStore> first, string reason)
    {
        IBlockStore store = Create<IBlockStore, DeferredStoreProxy>();
        var proxy = (DeferredStoreProxy)(object)store;
        proxy._chain = chain;
        proxy._open = open;
        proxy._reason = reason;
        proxy._opening = proxy.AwaitOpenAsync(first);
        StateTries tries = new((make, cancellationToken) => proxy.Find() is { } found
            ? found.Tries.FindAsync(make, cancellationToken).AsTask() : throw new StoreUnavailableException(proxy._reason));
        return new ChainStore(store, tries, store);
    }

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
    {
        switch (targetMethod!.Name)
        {
            case "get_" + nameof(IBlockStore.ChainId): return _chain.ChainId;
            case "get_" + nameof(IBlockStore.GenesisHash): return _chain.GenesisHash;
            case nameof(IAsyncDisposable.DisposeAsync): return CloseAsync();
        }

        if (Find() is { } found)
            return targetMethod.Invoke(found.Blocks, BindingFlags.DoNotWrapExceptions, null, args, null);
        if (targetMethod.Name == "get_" + nameof(IBlockStore.Receipts)) return null;
        return targetMethod.Name == nameof(IBlockStore.GetUsageAsync)
            ? ValueTask.FromResult(new StoreUsage(0, 0, null, _reason) { IsReadOnly = true })
            : throw new StoreUnavailableException(_reason);
    }

    /// <summary>
    /// Returns the store if it is open. Otherwise starts another attempt if one is due, without waiting for it, because the disk
    /// may hang.
    /// </summary>
    private ChainStore? Find()
    {
        if (_store is { } open) return open;
        lock (_lock)
        {
            if (_opening.IsCompleted && TimeProvider.System.GetElapsedTime(_triedAt) >= RetryAfter)
            {
                _triedAt = TimeProvider.System.GetTimestamp();
                _opening = AwaitOpenAsync(Task.Run(_open));
            }
        }

        return _store;
    }

    private async Task AwaitOpenAsync(Task<ChainStore> opening)
    {
        try
        {
            _store = await opening;
        }
        catch (Exception e)
        {
            _reason = e.Message;
        }
    }

    private async ValueTask CloseAsync()
    {
        await _opening.WaitAsync(CloseMax).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_store is { } open) await open.DisposeAsync();
    }
}
