using System.Globalization;
using OpSync.Grains.Cluster;
using OpSync.Silo.Chains;
using Orleans.Metadata;

namespace OpSync.Silo.Cluster;

/// <summary>Selects the silos that serve a grain's chain. Silos differ while a rolling restart adds or removes one.</summary>
internal sealed class ChainPlacementFilter(
    IClusterManifestProvider manifests, ChainRegistry chains, NodeSnapshotCache nodes, ClusterMonitor cluster)
{
    private static readonly GrainType PeerType = GrainType.Create("peer");

    /// <summary>True if two silos list different chains.</summary>
    public bool DoSilosDiffer =>
        manifests.Current.Silos.Values.Select(ChainAdvertiser.ListOf).OfType<string>().Distinct().Skip(1).Any();

    /// <summary>Returns the silos that may host a grain; all of them if none is known to be better.</summary>
    public SiloAddress[] Filter(GrainId grain, SiloAddress[] silos) => DoSilosDiffer ? Filter(ChainsOf(grain), silos) : silos;

    /// <summary>Returns the silos that may host a node, given by its name, or the grains of a chain, given by its ID.</summary>
    public SiloAddress[] Filter(string key, SiloAddress[] silos)
    {
        if (!DoSilosDiffer) return silos;
        if (nodes.Find(key) is var (setup, _)) return Filter([setup.ChainId], silos);
        return ulong.TryParse(key, CultureInfo.InvariantCulture, out ulong chainId) ? Filter([chainId], silos) : silos;
    }

    /// <summary>True if this silo lacks a grain's chain, and another one can host the grain.</summary>
    public bool IsMisplaced(GrainId grain) => ChainsOf(grain).Any(IsOnlyServedElsewhere);

    /// <summary>True if this silo lacks a chain that another available silo serves.</summary>
    public bool IsOnlyServedElsewhere(ulong chainId) =>
        chains.Find(chainId) is null && cluster.Current.Others.Any(s => s.IsAvailable && Serves(s.Address, chainId) == true);

    /// <summary>If any silo is known to lack a chain, a silo whose manifest is unknown is not selected either.</summary>
    private SiloAddress[] Filter(IEnumerable<ulong> chainIds, SiloAddress[] silos)
    {
        foreach (ulong chainId in chainIds)
        {
            SiloAddress[] serving = [.. silos.Where(s => Serves(s, chainId) == true)];
            if (serving.Length > 0 && silos.Any(s => Serves(s, chainId) == false)) silos = serving;
        }

        return silos;
    }

    private bool? Serves(SiloAddress silo, ulong chainId) =>
        manifests.Current.Silos.TryGetValue(silo, out GrainManifest? manifest) ? ChainAdvertiser.Serves(manifest, chainId) : null;

    /// <summary>The chains of nodes and peers are not in their keys, so they are unknown for a moment or on some silos.</summary>
    private IEnumerable<ulong> ChainsOf(GrainId grain)
    {
        if (ChainGrains.ChainOf(grain) is { } chainId) return [chainId];
        string key = $"{grain.Key}";
        if (grain.Type == LocalActivations.NodeType) return nodes.Find(key) is var (setup, _) ? [setup.ChainId] : [];
        if (grain.Type != PeerType) return [];
        return chains.Chains.Where(c => c.Options.ConfiguredSourceIds.Contains(key)).Select(static c => c.Spec.ChainId);
    }
}
