using Microsoft.Extensions.Hosting;
using OpSync.Modules.Fleet;
using OpSync.Modules.Heads;
using OpSync.Modules.Health;
using OpSync.Modules.State;
using OpSync.Silo.Hosting;

namespace OpSync.Hosting;

/// <summary>The composition root of a silo: the core and the four modules.</summary>
public static class SiloHosting
{
    /// <summary>Adds a silo to a host. It starts and stops with the host.</summary>
    public static IHostApplicationBuilder AddOpSyncSilo(this IHostApplicationBuilder builder, SiloSettings settings) =>
        builder.AddOpSyncSilo(settings, SiloOrleans.Add);

    /// <summary>Adds a silo to a host, but leaves the setup of Orleans to the caller.</summary>
    public static IHostApplicationBuilder AddOpSyncSilo(
        this IHostApplicationBuilder builder, SiloSettings settings, Action<IHostApplicationBuilder, SiloSettings> addOrleans)
    {
        SiloComposition silo = new(builder.Services, settings);
        silo.AddHeads();
        silo.AddState();
        silo.AddFleet();
        silo.AddHealth();
        silo.AddCore(() => addOrleans(builder, settings));
        return builder;
    }
}
