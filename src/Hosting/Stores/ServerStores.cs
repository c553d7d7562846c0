using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using OpSync.Hosting.Configuration;
using OpSync.Silo.Chains;
using OpSync.Silo.Storing;
using OpSync.Storage;
using OpSync.Storage.Postgres;

namespace OpSync.Hosting.Stores;

/// <summary>
/// The stores of a process with a silo, in directories or in one PostgreSQL schema. While they are open, only its cluster writes
/// to them.
/// </summary>
internal sealed class ServerStores : IAsyncDisposable
{
    /// <summary>
    /// Disk space that callers' fetches leave to the tip: 2 days of OP Mainnet, or 8 hours of Base. It also absorbs the blocks
    /// that a range stores before it stops.
    /// </summary>
    private const long TipBytes = 2_000_000_000;

    /// <summary>How long startup waits for a chain's directory to open before continuing with the other chains.</summary>
    private static readonly TimeSpan OpenGracePeriod = TimeSpan.FromSeconds(15);

    /// <summary>Resources to dispose, in reverse order.</summary>
    private readonly Stack<IAsyncDisposable> _owned = [];

    private readonly List<ServedChain> _chains = [];

    private readonly ConcurrentQueue<string> _notices = [];

    private volatile ILogger? _log;

    private ServerStores()
    {
    }

    public IReadOnlyList<ServedChain> Chains => _chains;

    /// <summary>Grain state and reminders, if they are in a directory.</summary>
    public IStateStore? State { get; private set; }

    /// <summary>The database, if PostgreSQL is used.</summary>
    public PostgresDatabase? Database { get; private set; }

    /// <summary>Completes if another process takes over the database lock.</summary>
    public Task Lost { get; private set; } = new TaskCompletionSource().Task;

    /// <summary>Opens the configured stores. A failure is an <see cref="IOException"/> that suggests a fix.</summary>
    /// <param name="disks">Null for this machine's disks.</param>
    /// <param name="gracePeriod">Null for the default grace period.</param>
    public static async Task<ServerStores> OpenAsync(
        ServiceConfig config, CancellationToken cancellationToken, MountCheck? disks = null, TimeSpan? gracePeriod = null)
    {
        ServerStores stores = new();
        try
        {
            TimeSpan grace = gracePeriod ?? OpenGracePeriod;
            if (config.Postgres is { } postgres) await stores.OpenDatabaseAsync(config, postgres, cancellationToken);
            else await stores.OpenDirectoriesAsync(config, disks ?? new MountCheck(), grace, cancellationToken);
            return stores;
        }
        catch
        {
            await stores.DisposeAsync();
            throw;
        }
    }

    /// <summary>Logs the warnings from opening the stores, and all later ones.</summary>
    public void LogWarningsTo(ILogger log)
    {
        _log = log;
        while (_notices.TryDequeue(out string? notice)) LogMessages.Warning(log, notice);
    }

    public async ValueTask DisposeAsync()
    {
        while (_owned.TryPop(out IAsyncDisposable? next)) await next.DisposeAsync();
    }

    private void Warn(string text)
    {
        _notices.Enqueue(text);
        if (_log is { } log) LogWarningsTo(log);
    }

    private async Task OpenDirectoriesAsync(
        ServiceConfig config, MountCheck disks, TimeSpan gracePeriod, CancellationToken cancellationToken)
    {
        DiskBallast.ReleaseIfDiskFull(config.DataDir);
        if (ChainDirectory.MoveToSubdirectory(config.DataDir) is { } moved)
            Warn($"Moved the blocks in {config.DataDir} to {moved}, because a service has a directory for each chain.");
        StateDirectory state = Own(StateDirectory.Open(config.DataDir));
        State = state.State;
        config.Paths.Save();
        StagingDirectory.DeleteLeftovers(config.DataDir);

        // Use a dedicated thread per chain, because a hung disk blocks it forever.
        await AddAsync(
            config, config.Chains,
            config.Chains.Count > 1 ? gracePeriod : Timeout.InfiniteTimeSpan, chain => Task.Factory.StartNew(
                () => OpenDirectory(chain, config.Paths, disks), CancellationToken.None, TaskCreationOptions.LongRunning,
                TaskScheduler.Default),
            cancellationToken);
        Own(new DiskBallast(config.DataDir));
    }

    private ChainStore OpenDirectory(ChainConfig chain, DataPaths paths, MountCheck disks)
    {
        string note = paths.DiskMarkerOf(chain.Spec.ChainId);
        bool isElsewhere = paths.ExternalChains.ContainsKey(chain.Spec.ChainId);
        disks.Check(chain.DataDir, note);
        if (isElsewhere) DiskBallast.ReleaseIfDiskFull(chain.DataDir);
        DataDirectory directory = ChainDirectory.OpenWriter(
            chain.DataDir, chain.Spec, chain.Rollup, chain.RollupFile, new StorageOptions { TipBytes = TipBytes });
        disks.RecordMount(chain.DataDir, note);
        if (directory.Notice is { } notice) Warn(notice);
        return new ChainStore(directory.Blocks, StateTries.In(directory), directory)
        {
            Ballast = isElsewhere ? new DiskBallast(chain.DataDir) : null,
        };
    }

    /// <summary>True if the error needs operator action and must fail startup. Any other error affects only one chain.</summary>
    private static bool IsConfigError(IOException e) => e is DatabaseRefusedException or DataDirectoryException
    {
        Reason: DataDirectoryReason.OtherChain or DataDirectoryReason.NewerSchema or DataDirectoryReason.InUse,
    };

    private async Task OpenDatabaseAsync(ServiceConfig config, PostgresOptions postgres, CancellationToken cancellationToken)
    {
        // The data directory still holds the identity, unless that is derived or in a key directory.
        if (config.OwnsKeyFile) Directory.CreateDirectory(config.DataDir);
        PostgresDatabase database = Own(await PostgresDatabase.OpenAsync(postgres, null, cancellationToken));
        Database = database;
        database.OnWarning = Warn;
        Lost = Own(await PostgresSchemaLock.TakeAsync(
            database, null, cancellationToken, isShared: config.Role == Role.Silo,
            config.Chains.Select(static c => c.Spec.ChainId))).Lost;
        foreach (ChainConfig chain in config.Chains)
        {
            ChainIdentity identity = ChainIdentity.Of(chain.Spec);
            await AddAsync(config, [chain], Timeout.InfiniteTimeSpan, async _ =>
            {
                PostgresBlockStore blocks = await database.OpenBlocksAsync(identity, cancellationToken);
                return new ChainStore(blocks, StateTries.In(database, identity), blocks);
            }, cancellationToken);
        }
    }

    /// <summary>
    /// Opens the chains' stores in parallel. If one fails or is slow, the others are served while it is retried.
    /// </summary>
    private async Task AddAsync(
        ServiceConfig config, IReadOnlyList<ChainConfig> chains, TimeSpan gracePeriod, Func<ChainConfig, Task<ChainStore>> open,
        CancellationToken cancellationToken)
    {
        Task<ChainStore>[] openings = [.. chains.Select(open)];
        await ((Task)Task.WhenAll(openings)).WaitAsync(gracePeriod, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Task? refused = null;   // thrown after the other stores are registered for disposal
        foreach ((ChainConfig chain, Task<ChainStore> opening) in chains.Zip(openings))
        {
            if (opening.IsCanceled || (opening.Exception?.InnerException is { } fault && !CanStartWithout(chain, fault)))
            {
                refused ??= opening;
                continue;
            }

            ChainStore store = Own(opening.IsCompletedSuccessfully ? await opening : DeferredStoreProxy.Create(
                ChainIdentity.Of(chain.Spec), () => open(chain), opening,
                $"{chain.DataDir} is not open yet. Its disk is not responding, or its files are being migrated."));
            _chains.Add(chain.On(store.Blocks, store.Tries));
        }

        if (refused is not null) await refused;
        cancellationToken.ThrowIfCancellationRequested();

        bool CanStartWithout(ChainConfig chain, Exception fault) => fault switch
        {
            DiskNotMountedException or DataDirectoryException { Reason: DataDirectoryReason.Damaged } => true,
            IOException e when !IsConfigError(e) =>
                config.Chains.Count > 1 || (config.Postgres is null && DiskFull.Is(e, chain.DataDir)),
            _ => false,
        };
    }

    private T Own<T>(T store)
        where T : IAsyncDisposable
    {
        _owned.Push(store);
        return store;
    }
}
