using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Orleans.Metadata;

namespace OpSync.Silo.Cluster;

/// <summary>Tracks this silo's activations that another silo can host: those with the default placement.</summary>
internal sealed class LocalActivations : IConfigureGrainContextProvider, IConfigureGrainContext
{
    public static readonly GrainType NodeType = GrainType.Create("node");

    public static readonly GrainType HeadType = GrainType.Create("heads");

    /// <summary>The value is true once the activation has loaded its state.</summary>
    private readonly ConcurrentDictionary<IGrainContext, bool> _active = new();

    private readonly ConcurrentDictionary<GrainId, IGrainContext> _byId = new();

    /// <summary>A snapshot of the activations.</summary>
    public ICollection<IGrainContext> All => _active.Keys;

    /// <summary>Returns a grain's activation on this silo once it has loaded its state; otherwise null.</summary>
    public IGrainContext? Find(IAddressable grain) => _byId.GetValueOrDefault(grain.GetGrainId());

    public bool HasLoadedState(IGrainContext activation) => _active.GetValueOrDefault(activation);

    public bool TryGetConfigurator(
        GrainType grainType, GrainProperties properties, [NotNullWhen(true)] out IConfigureGrainContext? configurator)
    {
        configurator = properties.Properties.ContainsKey(WellKnownGrainTypeProperties.PlacementStrategy) ? null : this;
        return configurator is not null;
    }

    public void Configure(IGrainContext context) => _ = TrackAsync(context);

    private async Task TrackAsync(IGrainContext context)
    {
        _active[context] = false;
        context.ObservableLifecycle.Subscribe(nameof(LocalActivations), GrainLifecycleStage.Last, _ =>
        {
            _active.TryUpdate(context, newValue: true, comparisonValue: false);
            _byId[context.GrainId] = context;
            return Task.CompletedTask;
        });
        await context.Deactivated.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _active.TryRemove(context, out _);
        _byId.TryRemove(KeyValuePair.Create(context.GrainId, context));
    }
}
