using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Serialization;
using Orleans.Serialization.Configuration;
using Orleans.Serialization.TypeSystem;

namespace OpSync.SiloKit;

/// <summary>Removes work that each of the several hundred silos of a test process would repeat.</summary>
internal static class FastSiloStart
{
    private static IOptions<TypeManifestOptions>? _manifest;
    private static TypeConverter? _types;

    public static void AddTo(IServiceCollection services)
    {
        // Orleans' own registrations come first, because the last one wins.
        services.AddSerializer();

        // The manifest lists all serializable types, which are the same for every silo, and the converter indexes them.
        services.AddSingleton(static s => _manifest ??= Options.Create(
            s.GetRequiredService<IOptionsFactory<TypeManifestOptions>>().Create(Options.DefaultName)));
        services.AddSingleton(static s => _types ??= ActivatorUtilities.CreateInstance<TypeConverter>(s));

        // Meters are global, so every gateway would allocate series for the Orleans metrics of all other tests' silos.
        services.AddSingleton(new OrleansInstruments(new UnpublishedMeters()));
    }

    private sealed class UnpublishedMeters : IMeterFactory
    {
        public Meter Create(MeterOptions options)
        {
            Meter meter = new(options);
            meter.Dispose();   // listeners do not see the instruments of a disposed meter
            return meter;
        }

        public void Dispose()
        {
        }
    }
}
