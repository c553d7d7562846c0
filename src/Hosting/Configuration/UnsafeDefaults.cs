using System.Globalization;

namespace OpSync.Hosting.Configuration;

/// <summary>Lists the settings whose default can do harm, so that a value that was lost on the way is an error.</summary>
internal static class UnsafeDefaults
{
    /// <summary>Without these, OpSync writes to a client that it should not change, or deletes data.</summary>
    private static readonly Setting[] Restrictions =
    [
        Settings.Observe, Settings.NodeDriver.Declaration, Settings.NodeHead.Declaration, Settings.NodeSyncMode.Declaration,
        Settings.ChainFollowDepth.Declaration, Settings.ChainFollowOnConflict.Declaration, Settings.ChainReceipts.Declaration,
    ];

    /// <summary>Without these, OpSync misses its stored pauses or the other drivers of its clients, or opens the API.</summary>
    private static readonly Setting[] Locations =
    [
        Settings.DataDir, Settings.ChainDataDir.Declaration, Settings.Postgres, Settings.P2pKey, Settings.P2pKeyDir,
        Settings.ClusterId, Settings.ClusterService, Settings.PairUrl, Settings.HttpJwtSecret,
    ];

    /// <summary>With a part missing, these still parse, but select other data or another client.</summary>
    private static readonly Setting[] Selectors =
    [
        Settings.DataDir, Settings.ChainDataDir.Declaration, Settings.P2pKey, Settings.P2pKeyDir, Settings.ClusterId,
        Settings.ClusterService, Settings.ChainKeep.Declaration, Settings.ChainReceipts.Declaration,
        Settings.NodeEngine.Declaration, Settings.NodeOpNode.Declaration, Settings.NodeHead.Declaration,
        Settings.NodeCanaryPods.Declaration,
    ];

    /// <summary>True if an empty value is an error.</summary>
    /// <param name="isInFile">False for a flag or a variable, with which deployments leave out an optional location.</param>
    public static bool RejectsEmpty(Setting setting, bool isInFile) =>
        Restrictions.Contains(setting) || (isInFile && Locations.Contains(setting));

    /// <summary>True if an empty variable among other text, or an empty item of a list, is an error.</summary>
    public static bool RejectsEmptyPart(Setting setting) => Selectors.Contains(setting);

    /// <summary>Returns the restriction whose variable an unknown one misspells, or null.</summary>
    public static Setting? FindMisspelled(string variable)
    {
        string digits = string.Concat(variable.Where(char.IsAsciiDigit));
        int index = digits.Length is > 0 and <= 4 ? int.Parse(digits, CultureInfo.InvariantCulture) : 0;
        return Array.Find(Restrictions, s => NameSuggester.IsTypo(variable, VariableOf(s)))?.At(index);

        string VariableOf(Setting setting) => setting.Variable.Replace("_N_", $"_{index}_", StringComparison.Ordinal);
    }
}
