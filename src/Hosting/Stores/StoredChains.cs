using OpSync.Hosting.Configuration;
using OpSync.Storage;
using OpSync.Storage.Postgres;

namespace OpSync.Hosting.Stores;

/// <summary>Identifies the chains in the configured stores, without opening those for writing.</summary>
internal static class StoredChains
{
    /// <summary>Maximum wait for the directories, because a disk may hang.</summary>
    private static readonly TimeSpan DiskTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Returns a function that gives the chain in a chain's store, or null if that is empty or unreadable.</summary>
    /// <exception cref="IOException">The database cannot be read.</exception>
    public static async Task<Func<ChainConfig, ChainIdentity?>> ReadAsync(
        ServiceConfig config, CancellationToken cancellationToken)
    {
        if (config.Postgres is { } postgres)
        {
            IReadOnlyList<ChainIdentity> stored = await PostgresChains.ListAsync(postgres, cancellationToken);
            Dictionary<ulong, ChainIdentity?> byId = stored.ToDictionary(static c => c.ChainId, static c => (ChainIdentity?)c);
            return chain => byId.GetValueOrDefault(chain.Spec.ChainId);
        }

        Dictionary<string, Task<ChainIdentity?>> reads = config.Chains.ToDictionary(
            static c => c.DataDir,
            static c => Task.Factory.StartNew(
                () => Identify(c.DataDir), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default));
        await ((Task)Task.WhenAll(reads.Values)).WaitAsync(DiskTimeout, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Dictionary<string, ChainIdentity?> byDirectory = [];
        foreach ((string directory, Task<ChainIdentity?> read) in reads)
        {
            if (read.IsCompleted) byDirectory[directory] = await read;
        }

        return chain => byDirectory.GetValueOrDefault(chain.DataDir);
    }

    private static ChainIdentity? Identify(string directory)
    {
        try
        {
            return DataDirectory.Identify(directory);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;   // opening the store reports the cause
        }
    }
}
