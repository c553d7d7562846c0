using System.Collections.Concurrent;
using OpSync.Cli.Configuration;
using OpSync.Silo.Accounts;
using OpSync.Silo.Chains;
using OpSync.Storage;
using OpSync.Storage.Postgres;

namespace OpSync.Cli.Local;

/// <summary>Everything that a process with a silo keeps: in directories, or in one schema of PostgreSQL. Nobody but its cluster writes there
/// meanwhile.</summary>
internal sealed class UpStores : IAsyncDisposable
{
    /// <summary>For so long the other chains wait for one whose directory does not open.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(15);

    /// <summary>What to close, in reverse.</summary>
    private readonly Stack<IAsyncDisposable> _owned = [];

    private readonly List<ServedChain> _chains = [];

    private readonly ConcurrentQueue<string> _notices = [];

    private UpStores()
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
    /// <param name="patience">Null for the usual one.</param>
    public static async Task<UpStores> OpenAsync(
        UpPlan plan, CancellationToken cancellationToken, Disks? disks = null, TimeSpan? patience = null)
    {
        UpStores stores = new();
        try
        {
            if (plan.Postgres is { } postgres) await stores.OpenDatabaseAsync(plan, postgres, cancellationToken);
            else await stores.OpenDirectoriesAsync(plan, disks ?? new Disks(), patience ?? Patience);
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

    private async Task OpenDirectoriesAsync(UpPlan plan, Disks disks, TimeSpan patience)
    {
        DiskBallast.GiveWay(plan.DataDir);
        StateDirectory state = Own(StateDirectory.Open(plan.DataDir));
        State = state.State;
        plan.Places.Note();
        UnfinishedCopy.DeleteLeft(plan.DataDir);

        // Each has a thread of its own: a disk that hangs never gives it back.
        await AddAsync(
            plan, plan.Chains, plan.Chains.Count > 1 ? patience : Timeout.InfiniteTimeSpan, chain => Task.Factory.StartNew(
                () => OpenDirectory(chain, plan.Places, disks), CancellationToken.None, TaskCreationOptions.LongRunning,
                TaskScheduler.Default));
        Own(new DiskBallast(plan.DataDir));
    }

    private ChainStore OpenDirectory(ChainPlan chain, DataPlaces places, Disks disks)
    {
        string note = places.DiskNoteOf(chain.Spec.ChainId);
        bool isElsewhere = places.Elsewhere.ContainsKey(chain.Spec.ChainId);
        disks.Check(chain.DataDir, note);
        if (isElsewhere) DiskBallast.GiveWay(chain.DataDir);
        DataDirectory directory = ChainDirectory.OpenWriter(chain.DataDir, chain.Spec, chain.Rollup, chain.RollupFile);
        disks.Note(chain.DataDir, note);
        if (directory.Notice is { } notice) _notices.Enqueue(notice);
        return new ChainStore(directory.Blocks, StateTries.In(directory), directory)
        {
            Ballast = isElsewhere ? new DiskBallast(chain.DataDir) : null,
        };
    }

    /// <summary>Whether somebody has to decide what is right. Anything else is the trouble of one chain.</summary>
    private static bool IsMistake(IOException e) => e is DatabaseRefusedException or DataDirectoryException
    {
        Reason: DataDirectoryReason.OtherChain or DataDirectoryReason.NewerSchema or DataDirectoryReason.InUse,
    };

    private async Task OpenDatabaseAsync(UpPlan plan, PostgresOptions postgres, CancellationToken cancellationToken)
    {
        // The identity lies there all the same, unless it is one of the cluster's.
        if (!plan.HasKeyDir) Directory.CreateDirectory(plan.DataDir);
        PostgresDatabase database = Own(await PostgresDatabase.OpenAsync(postgres, null, cancellationToken));
        Database = database;
        Lost = Own(await PostgresSoleUse.TakeAsync(database, null, cancellationToken, isShared: plan.Role == Role.Silo)).Lost;
        foreach (ChainPlan chain in plan.Chains)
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
        UpPlan plan, IReadOnlyList<ChainPlan> chains, TimeSpan patience, Func<ChainPlan, Task<ChainStore>> open)
    {
        Task<ChainStore>[] openings = [.. chains.Select(open)];
        await ((Task)Task.WhenAll(openings)).WaitAsync(patience).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Task? refused = null;   // thrown once the others can be closed
        foreach ((ChainPlan chain, Task<ChainStore> opening) in chains.Zip(openings))
        {
            if (opening.IsCanceled || (opening.Exception?.InnerException is { } fault && !MayPass(fault)))
            {
                refused ??= opening;
                continue;
            }

            ChainStore store = Own(opening.IsCompletedSuccessfully ? await opening : LateStore.Create(
                ChainIdentity.Of(chain.Spec), () => open(chain), opening,
                $"{chain.DataDir} is not open yet. Its disk hangs, or its files are brought up to date."));
            _chains.Add(chain.On(store.Blocks, store.Tries));
        }

        if (refused is not null) await refused;

        bool MayPass(Exception fault) =>
            fault is DiskAwayException || (fault is IOException e && plan.Chains.Count > 1 && !IsMistake(e));
    }

    private T Own<T>(T store)
        where T : IAsyncDisposable
    {
        _owned.Push(store);
        return store;
    }
}
