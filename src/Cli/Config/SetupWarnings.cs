using OpSync.Hosting.Configuration;

namespace OpSync.Cli.Config;

/// <summary>Finds omissions that leave a configuration valid, but unable to keep its nodes at the tip.</summary>
internal static class SetupWarnings
{
    /// <summary>Returns a warning for each chain that has nodes but no trusted source.</summary>
    public static IEnumerable<ConfigProblem> FindMissingSources(SettingValues values, ServiceConfig config)
    {
        HashSet<ulong> withNodes =
            [.. config.Nodes.Values.Concat(config.NodeGroups.Select(static g => g.Setup)).Select(static n => n.ChainId)];
        foreach ((int index, ChainConfig chain) in values.Entries(Settings.Chains).Zip(config.Chains))
        {
            if (!withNodes.Contains(chain.Spec.ChainId) || values.Get(Settings.ChainSource[index]).Count > 0) continue;
            string effect = chain.Following is { Signer: null, L1: null }
                ? "and neither is signer, so the chain's nodes receive no new blocks"
                : "so OpSync does not advance the safe and finalized heads of the chain's nodes";
            yield return new ConfigProblem(
                Settings.ChainSource[index].Path, "", $"is not set, {effect}. Set it to a trusted op-node or op-supernode.");
        }
    }

    /// <summary>Returns a warning for each Engine API without a JWT secret.</summary>
    public static IEnumerable<ConfigProblem> FindMissingSecrets(SettingValues values) =>
        from index in values.Entries(Settings.Nodes)
        where values.Has(Settings.NodeEngine[index]) && !values.Has(Settings.NodeJwtSecret[index])
        select new ConfigProblem(
            Settings.NodeJwtSecret[index].Path, "",
            "is not set, so the Engine API rejects every call unless a proxy authenticates it. Set it to the client's secret "
                + "file.");
}
