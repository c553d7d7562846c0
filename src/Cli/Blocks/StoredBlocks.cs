using OpSync.Cli.Arguments;
using OpSync.Codec.OpStack;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.Hosting.Stores;
using OpSync.Silo.Storing;
using OpSync.Storage;
using OpSync.Storage.Postgres;
using OpSync.Sync.Storing;

namespace OpSync.Cli.Blocks;

/// <summary>The blocks of one chain, in a data directory or PostgreSQL, for commands that inspect or prune them.</summary>
internal sealed class StoredBlocks : IAsyncDisposable
{
    private readonly IAsyncDisposable _owner;
    private readonly Func<ChainSpec> _chain;
    private readonly StateTries _states;

    private StoredBlocks(IAsyncDisposable owner, IBlockStore blocks, Func<ChainSpec> chain, StateTries states)
    {
        _owner = owner;
        Blocks = blocks;
        _chain = chain;
        _states = states;
    }

    public IBlockStore Blocks { get; }

    /// <exception cref="UsageException">
    /// The chain cannot be determined. Commands that only count blocks do not need it.
    /// </exception>
    public ChainSpec Chain => _chain();

    /// <summary>
    /// Opens the chain's state store, which is closed with the blocks. Returns null if no state was ever stored.
    /// </summary>
    public async Task<ITrieStore?> FindStatesAsync(CancellationToken cancellationToken) =>
        await _states.FindAsync(create: false, cancellationToken);

    /// <summary>Opens the chain's state store, creating it if necessary.</summary>
    public async Task<ITrieStore> OpenStatesAsync(CancellationToken cancellationToken) =>
        (await _states.FindAsync(create: true, cancellationToken))!;

    /// <summary>
    /// Opens a directory or a database. A database can be shared with running processes and is not migrated; a directory allows
    /// one writer at a time.
    /// </summary>
    /// <exception cref="UsageException">Neither or both are specified, or a database is specified without a chain.</exception>
    public static async Task<StoredBlocks> OpenAsync(
        string? dataDir, string? postgres, ChainSpec? chain, bool isWriter, CancellationToken cancellationToken)
    {
        ChainIdentity? identity = chain is null ? null : ChainIdentity.Of(chain);
        switch (dataDir, postgres)
        {
            case ({ } path, null):
                string found = ChainDirectory.Find(path, identity?.ChainId);
                FileOwnership.Track(found);
                if (isWriter)
                {
                    AmbientConfig.RequireLocalDisk([found]);
                    DiskBallast.ReleaseIfDiskFull(found);
                }

                DataDirectory directory = isWriter
                    ? DataDirectory.OpenWriter(found, identity)
                    : DataDirectory.OpenReader(found, identity);
                return new StoredBlocks(directory, directory.Blocks, () => chain ?? Recall(found), StateTries.In(directory));
            case (null, { } connection):
                if (identity is null)
                    throw new UsageException("A database can contain several chains. Specify --network NAME or --rollup FILE.");
                PostgresOptions options = ValueParser.Database(connection) with { MigrateAtStart = false };
                PostgresDatabase database = await PostgresDatabase.OpenAsync(options, null, cancellationToken);
                try
                {
                    PostgresBlockStore blocks = await database.OpenBlocksAsync(identity.Value, cancellationToken);
                    return new StoredBlocks(database, blocks, () => chain!, StateTries.In(database, identity.Value));
                }
                catch
                {
                    await database.DisposeAsync();
                    throw;
                }

            default:
                throw new UsageException(
                    $"No block store specified. Use --data-dir DIR, --postgres TEXT or {CommonOptions.PostgresVariable}.");
        }
    }

    private static ChainSpec Recall(string directory)
    {
        (string? network, string? rollup) = ChainDirectory.NameOf(directory);
        return ValueParser.Chain(network, rollup);
    }

    public ValueTask DisposeAsync() => _owner.DisposeAsync();
}
