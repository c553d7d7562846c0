using Microsoft.Extensions.DependencyInjection;
using OpSync.Storage.Postgres;
using Orleans.Storage;

namespace OpSync.Storage.GrainStorage;

public static class PostgresGrainStorageExtensions
{
    /// <summary>Registers the Orleans ADO.NET provider, wrapped in <see cref="PostgresGrainStorage"/>.</summary>
    /// <param name="name">The storage name that grains refer to.</param>
    /// <param name="database">The database that holds the state and provides the connections.</param>
    public static IServiceCollection AddPostgresGrainStorage(
        this IServiceCollection services, string name, PostgresDatabase database)
    {
        string provider = name + "-adonet";
        services.AddAdoNetGrainStorage(provider, options =>
        {
            options.Invariant = PostgresDatabase.Invariant;
            options.DataSource = database.Source;
            options.GrainStorageSerializer = StateSerializer.Instance;
            options.DeleteStateOnClear = true;
        });
        return services.AddKeyedSingleton<IGrainStorage>(
            name, (s, _) => new PostgresGrainStorage(s.GetRequiredKeyedService<IGrainStorage>(provider), database));
    }
}
