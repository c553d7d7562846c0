using Microsoft.Extensions.DependencyInjection;
using OpSync.Contracts;
using OpSync.Silo.Http;

namespace OpSync.Silo.Hosting;

/// <summary>A silo that is being assembled. The core and each module add their services to it.</summary>
/// <remarks>
/// Hosted services stop in the reverse order of their start, so a module adds each of its own to one of four stages:
/// <code>
/// store writer, [BeforeGrains], Orleans, [BeforeSwarm], swarm, [AfterSwarm], evacuation of grains, [Last]
/// </code>
/// </remarks>
public sealed class SiloComposition
{
    public SiloComposition(IServiceCollection services, SiloSettings settings)
    {
        Services = services;
        Settings = settings;
        Reloadable = new ReloadableOptions<SiloSettings>(settings);
        Headers = Reloadable.Select(static s => s.Keys);
    }

    public IServiceCollection Services { get; }

    /// <summary>The settings at the start of the silo.</summary>
    public SiloSettings Settings { get; }

    /// <summary>The settings, for components that follow reloads.</summary>
    public ReloadableOptions<SiloSettings> Reloadable { get; }

    /// <summary>The authentication headers of outbound requests, which follow reloads.</summary>
    public ReloadableOptions<ServerHeaders> Headers { get; }

    /// <summary>Hosted services that grains use until they have stopped.</summary>
    public IServiceCollection BeforeGrains { get; } = new ServiceCollection();

    /// <summary>Hosted services that need Orleans, but not the swarm.</summary>
    public IServiceCollection BeforeSwarm { get; } = new ServiceCollection();

    /// <summary>Hosted services that need the swarm, and keep running while a stopping silo moves its grains away.</summary>
    public IServiceCollection AfterSwarm { get; } = new ServiceCollection();

    /// <summary>Hosted services that stop first, while this silo still has its grains.</summary>
    public IServiceCollection Last { get; } = new ServiceCollection();
}
