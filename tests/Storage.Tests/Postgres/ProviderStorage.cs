using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Storage.GrainStorage;
using OpSync.Storage.Postgres;
using Orleans.Configuration;
using Orleans.Serialization;
using Orleans.Storage;

namespace OpSync.Storage.Tests.Postgres;

/// <summary>A silo's PostgreSQL grain storage, started without a silo.</summary>
internal static class ProviderStorage
{
    private const string Name = "test";

    public static async Task<IGrainStorage> StartAsync(PostgresDatabase database)
    {
        IServiceProvider services = new ServiceCollection().AddLogging().AddSerializer()
            .Configure<ClusterOptions>(static o => o.ServiceId = o.ClusterId = "test")
            .AddPostgresGrainStorage(Name, database).BuildServiceProvider();
        SiloLifecycleSubject lifecycle = new(NullLogger<SiloLifecycleSubject>.Instance);
        foreach (ILifecycleParticipant<ISiloLifecycle> participant in
            services.GetServices<ILifecycleParticipant<ISiloLifecycle>>())
            participant.Participate(lifecycle);
        await lifecycle.OnStart();
        return services.GetRequiredKeyedService<IGrainStorage>(Name);
    }
}
