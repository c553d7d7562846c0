using OpSync.Codec.OpStack;

namespace OpSync.Hosting.Configuration;

/// <summary>
/// Warns at startup about hardfork times missing from a built-in network, for which the operator has no rollup file to fix.
/// </summary>
internal static class NetworkWarnings
{
    /// <summary>Returns the warning, or null if there is none.</summary>
    public static string? Find(string network, ChainSpec chain)
    {
        // After Jovian, Base has its own hardforks. Lagoon is skipped because it is known which chains have scheduled it.
        Fork last = chain.DenimTime is null ? Fork.Karst : Fork.Jovian;
        Fork[] missing = [.. Enum.GetValues<Fork>().Where(f => f >= Fork.Canyon && f <= last && chain.Forks[f] is null)];
        bool hasLeft = SuperchainRegistry.IsRemovedFromRegistry(network);
        if (missing.Length == 0 && !hasLeft) return null;

        string lack = missing.Length > 0 ? $"{network} has no built-in time for {string.Join(", ", missing)}. " : "";
        string left = !hasLeft ? ""
            : "This network has left the Superchain registry, so its built-in hardfork times and signer are no longer updated. ";
        string loss = "";
        if (Array.Find(missing, RollupWarnings.ChangesLayout) is var layout and not Fork.Bedrock)
            loss = $" Otherwise blocks are rejected after {layout} activates.";
        else if (missing.Contains(Fork.Jovian))
            loss = " Otherwise new blocks received by gossip are rejected.";
        return $"{lack}{left}If a newer hardfork has activated, pass --rollup FILE from a synced node.{loss}";
    }
}
