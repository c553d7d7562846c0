using System.Collections.Concurrent;
using OpSync.Hosting.Configuration;
using OpSync.Silo.Chains;
using OpSync.Silo.StateSync;
using OpSync.Storage;
using OpSync.Storage.Postgres;

namespace OpSync.Hosting.Stores;

/// <summary>Everything that a process with a silo keeps: in directories, or in one schema of PostgreSQL. Nobody but its cluster writes there
/// meanwhile.</summary>
internal sealed class ServerStores : IAsyncDisposable
{
    /// <summary>For so long the other chains wait for one whose directory does not open.</summary>
    private static readonly TimeSpan OpenGracePeriod = TimeSpan.FromSeconds(15);

    /// <summary>What to close, in reverse.</summary>
    private readonly Stack<IAsyncDisposable> _owned = [];

    private readonly List<ServedChain> _chains = [];

    private readonly ConcurrentQueue<string> _notices = [];

    private ServerStores()
    {
    }

    public IReadOnlyList<ServedChain> Chains => _chains;

    /// <summary>What an operator should hear of their opening.</summary>
    public IReadOnlyList<string> Notices => [.. _notices];

    /// <summary>Grain state and reminders, if they are in a directory.</summary>
    public IStateStore? State { get; private set; }

    /// <summary>The database, if everything is there.</summary>
    public PostgresDatabase? Database { get; private set; }

    /// <summary>Completes if another process took over what this one held.</summary>
    public Task Lost { get; private set; } = new TaskCompletionSource().Task;

    /// <summary>Opens what the plan names. A refusal is an <see cref="IOException"/> that says what to do.</summary>
    /// <param name="disks">Null for those of this machine.</param>
    /// <param name="gracePeriod">Null for the usual one.</param>
    public static async Task<ServerStores> OpenAsync(
        ServiceConfig plan, CancellationToken cancellationToken, MountCheck? disks = null, TimeSpan? gracePeriod = null)
    {
        ServerStores stores = new();
        try
        {
            if (plan.Postgres is { } postgres) await stores.OpenDatabaseAsync(plan, postgres, cancellationToken);
            else await stores.OpenDirectoriesAsync(plan, disks ?? new MountCheck(), gracePeriod ?? OpenGracePeriod);
            return stores;
        }
        catch
        {
            await stores.DisposeAsync();
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        while (_owned.TryPop(out IAsyncDisposable? next)) await next.DisposeAsync();
    }

    private async Task OpenDirectoriesAsync(ServiceConfig plan, MountCheck disks, TimeSpan gracePeriod)
    {
        DiskBallast.ReleaseIfDiskFull(plan.DataDir);
        StateDirectory state = Own(StateDirectory.Open(plan.DataDir));
        State = state.State;
        plan.Paths.Save();
        StagingDirectory.DeleteLeftovers(plan.DataDir);

        // Each has a thread of its own: a disk that hangs never gives it back.
        await AddAsync(
            plan, plan.Chains, plan.Chains.Count > 1 ? gracePeriod : Timeout.InfiniteTimeSpan, chain => Task.Factory.StartNew(
                () => OpenDirectory(chain, plan.Paths, disks), CancellationToken.None, TaskCreationOptions.LongRunning,
                TaskScheduler.Default));
        Own(new DiskBallast(plan.DataDir));
    }

    private ChainStore OpenDirectory(ChainConfig chain, DataPaths paths, MountCheck disks)
    {
        string note = paths.DiskMarkerOf(chain.Spec.ChainId);
        bool isElsewhere = paths.ExternalChains.ContainsKey(chain.Spec.ChainId);
        disks.Check(chain.DataDir, note);
        if (isElsewhere) DiskBallast.ReleaseIfDiskFull(chain.DataDir);
        DataDirectory directory = ChainDirectory.OpenWriter(chain.DataDir, chain.Spec, chain.Rollup, chain.RollupFile);
        disks.RecordMount(chain.DataDir, note);
        if (directory.Notice is { } notice) _notices.Enqueue(notice);
        return new ChainStore(directory.Blocks, StateTries.In(directory), directory)
        {
            Ballast = isElsewhere ? new DiskBallast(chain.DataDir) : null,
        };
    }

    /// <summary>Whether somebody has to decide what is right. Anything else is the trouble of one chain.</summary>
    private static bool IsConfigError(IOException e) => e is DatabaseRefusedException or DataDirectoryException
    {
        Reason: DataDirectoryReason.OtherChain or DataDirectoryReason.NewerSchema or DataDirectoryReason.InUse,
    };

    private async Task OpenDatabaseAsync(ServiceConfig plan, PostgresOptions postgres, CancellationToken cancellationToken)
    {
        // The identity lies there all the same, unless it is one of the cluster's.
        if (!plan.HasKeyDir) Directory.CreateDirectory(plan.DataDir);
        PostgresDatabase database = Own(await PostgresDatabase.OpenAsync(postgres, null, cancellationToken));
        Database = database;
        Lost = Own(await PostgresSchemaLock.TakeAsync(database, null, cancellationToken, isShared: plan.Role == Role.Silo)).Lost;
        foreach (ChainConfig chain in plan.Chains)
        {
            ChainIdentity identity = ChainIdentity.Of(chain.Spec);
            await AddAsync(plan, [chain], Timeout.InfiniteTimeSpan, async _ =>
            {
                PostgresBlockStore blocks = await database.OpenBlocksAsync(identity, cancellationToken);
                return new ChainStore(blocks, StateTries.In(database, identity), blocks);
            });
        }
    }

    /// <summary>Opens the stores of chains, all at once. If one fails or takes too long, the others are served all the same, and
    /// it is tried again.</summary>
    private async Task AddAsync(
        ServiceConfig plan, IReadOnlyList<ChainConfig> chains, TimeSpan gracePeriod, Func<ChainConfig, Task<ChainStore>> open)
    {
        Task<ChainStore>[] openings = [.. chains.Select(open)];
        await ((Task)Task.WhenAll(openings)).WaitAsync(gracePeriod).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Task? refused = null;   // thrown once the others can be closed
        foreach ((ChainConfig chain, Task<ChainStore> opening) in chains.Zip(openings))
        {
            if (opening.IsCanceled || (opening.Exception?.InnerException is { } fault && !IsTransient(fault)))
            {
                refused ??= opening;
                continue;
            }

            ChainStore store = Own(opening.IsCompletedSuccessfully ? await opening : DeferredStoreProxy.Create(
                ChainIdentity.Of(chain.Spec), () => open(chain), opening,
                $"{chain.DataDir} is not open yet. Its disk hangs, or its files are brought up to date."));
            _chains.Add(chain.On(store.Blocks, store.Tries));
        }

        if (refused is not null) await refused;

        bool IsTransient(Exception fault) =>
            fault is DiskNotMountedException || (fault is IOException e && plan.Chains.Count > 1 && !IsConfigError(e));
    }

    private T Own<T>(T store)
        where T : IAsyncDisposable
    {
        _owned.Push(store);
        return store;
    }
}
