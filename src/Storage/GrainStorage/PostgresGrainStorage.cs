using OpSync.Storage.Postgres;
using Orleans.Storage;

namespace OpSync.Storage.GrainStorage;

/// <summary>Orleans' ADO.NET provider over our table of states. It names grains and states so that none share a row, repeats a call while
/// the server restarts, and speaks of the server as our other stores do.</summary>
/// <param name="provider">The provider. By itself it leaves out the type of a grain, and takes a key that looks like a number or a GUID for
/// one: "10" and "0010" would be one row.</param>
/// <param name="database">Whose connections the provider uses.</param>
public sealed class PostgresGrainStorage(IGrainStorage provider, PostgresDatabase database) : IGrainStorage
{
    /// <summary>In front of each key: no number and no GUID has it. The query texts in the database take it off again.</summary>
    private const string KeyPrefix = "/";

    public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        database.RetryAsync(() => provider.ReadStateAsync(TypeName(stateName, grainId), Key(grainId), grainState));

    /// <remarks>A write whose connection breaks before its answer is repeated with the version it expected; if the first one was committed
    /// after all, the repetition is a conflict, and the grain reads again.</remarks>
    public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        ChangeAsync(stateName, grainId, grainState, () => provider.WriteStateAsync(TypeName(stateName, grainId), Key(grainId), grainState));

    public async Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
    {
        if (grainState.ETag is not null)
        {
            await ChangeAsync(stateName, grainId, grainState, () => provider.ClearStateAsync(TypeName(stateName, grainId), Key(grainId), grainState)).ConfigureAwait(false);
            return;
        }

        // The provider would clear whatever somebody else has written since.
        if (await VersionAsync<T>(stateName, grainId).ConfigureAwait(false) is { } stored) throw Conflict(stateName, grainId, stored, null);
        grainState.State = StateSerializer.Create<T>();
    }

    private static string TypeName(string stateName, GrainId grainId) => $"{grainId.Type}|{stateName}";

    private static GrainId Key(GrainId grainId) => GrainId.Create(grainId.Type, IdSpan.Create(KeyPrefix + grainId.Key));

    private async Task ChangeAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState, Func<Task> change)
    {
        try
        {
            await database.RetryAsync(change).ConfigureAwait(false);
        }
        catch (InconsistentStateException e)
        {
            string stored = await VersionAsync<T>(stateName, grainId).ConfigureAwait(false) ?? "none";
            throw Conflict(stateName, grainId, stored, grainState.ETag, e);
        }
    }

    private static InconsistentStateException Conflict(string stateName, GrainId grainId, string stored, string? expected, Exception? reason = null) =>
        new($"State '{stateName}' of {grainId} changed since it was read.", stored, expected ?? "none", reason!);

    /// <summary>What the state has for a version now, or null if there is none.</summary>
    private async Task<string?> VersionAsync<T>(string stateName, GrainId grainId)
    {
        GrainState<T> stored = new();
        await ReadStateAsync(stateName, grainId, stored).ConfigureAwait(false);
        return stored.ETag;
    }
}
