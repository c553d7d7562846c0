using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization.TypeSystem;

namespace OpSync.SiloKit;

/// <summary>Removes work that each of the several hundred silos of a test process would repeat.</summary>
internal static class FastSiloStart
{
    private static TypeConverter? _types;

    public static void AddTo(IServiceCollection services)
    {
        // The converter indexes all serializable types, which are the same for every silo.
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
