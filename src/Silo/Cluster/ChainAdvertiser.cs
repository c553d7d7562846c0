using OpSync.Silo.Chains;
using Orleans.Metadata;

namespace OpSync.Silo.Cluster;

/// <summary>Lists this silo's chains in its Orleans manifest, as a property of the chain grain.</summary>
/// <remarks>Orleans reads a silo's manifest before it places a grain there.</remarks>
internal sealed class ChainAdvertiser(ChainRegistry chains) : IGrainPropertiesProvider
{
    private const string Property = "opsync.chains";

    private static readonly GrainType ChainType = GrainType.Create("chain");

    /// <summary>Returns whether a silo serves a chain; null if its manifest has no list.</summary>
    public static bool? Serves(GrainManifest silo, ulong chainId) =>
        ListOf(silo)?.Contains($" {chainId} ", StringComparison.Ordinal);

    /// <summary>Returns text that is equal for silos with the same chains; null if the manifest has no list.</summary>
    public static string? ListOf(GrainManifest silo) =>
        silo.Grains.TryGetValue(ChainType, out GrainProperties? grain) && grain.Properties.TryGetValue(Property, out string? list)
            ? list
            : null;

    public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties)
    {
        if (grainType == ChainType) properties[Property] = $" {string.Join(' ', chains.ChainIds.Order())} ";
    }
}
