namespace OpSync.Hosting.Configuration;

/// <summary>One valid entry of <c>chains</c>, from which its chain can be loaded again if the entry becomes invalid.</summary>
/// <param name="Values">The items of each setting, by its path without an index.</param>
/// <param name="Files">The content of the files that the settings refer to, by setting path.</param>
/// <param name="HasSecrets">False if the settings that can contain secrets, such as URLs, were left out.</param>
internal sealed record ChainEntry(Dictionary<string, string[]> Values, Dictionary<string, byte[]> Files, bool HasSecrets)
{
    /// <summary>The settings that identify an entry, most specific first.</summary>
    private static readonly Setting[] Identifiers =
        [Settings.ChainName.Declaration, Settings.ChainNetwork.Declaration, Settings.ChainRollup.Declaration];

    /// <summary>All settings of an entry.</summary>
    public static IReadOnlyList<Setting> Declarations { get; } =
        [.. SettingTable.All.Where(static s => s.Path.StartsWith($"{Settings.Chains}[]", StringComparison.Ordinal))];

    /// <summary>Returns the name by which messages refer to an entry, whether or not it is valid.</summary>
    public static string LabelOf(SettingValues values, int index) =>
        Identifiers.SelectMany(s => values.Display(s.At(index))).FirstOrDefault() ?? $"{Settings.Chains}[{index}]";

    /// <summary>Returns the earlier version of an entry, or null. Entries may have been reordered.</summary>
    public static ChainEntry? Find(IReadOnlyList<ChainEntry> earlier, SettingValues values, int index) => (
        from setting in Identifiers
        from value in values.Given(setting.At(index).Path) ?? []
        from entry in earlier
        where entry.Values.GetValueOrDefault(setting.Path)?.Contains(value) == true
        select entry).FirstOrDefault();

    /// <param name="rollup">The rollup config in use, which may be a copy of a missing file.</param>
    public static ChainEntry Read(SettingValues values, int index, ReadOnlyMemory<byte>? rollup)
    {
        ChainEntry entry = new([], [], HasSecrets: true);
        foreach (Setting setting in Declarations)
        {
            if (values.Given(setting.At(index).Path) is not { } items) continue;
            entry.Values[setting.Path] = [.. items];
            if (!setting.HasContent) continue;
            if (setting == Settings.ChainRollup.Declaration) entry.Files[setting.Path] = rollup!.Value.ToArray();
            else if (TextFile.TryRead(items[0], out ReadOnlyMemory<byte> text, out _)) entry.Files[setting.Path] = text.ToArray();
        }

        return entry;
    }

    public ChainEntry WithoutSecrets() => new(
        Values.Where(static v => !IsSecret(v.Key)).ToDictionary(), Files.Where(static f => !IsSecret(f.Key)).ToDictionary(),
        HasSecrets: false);

    /// <summary>Omits the values, which may contain secrets.</summary>
    public override string ToString() => nameof(ChainEntry);

    private static bool IsSecret(string path) => SettingTable.Find(path)?.Secrecy != Secrecy.None;
}
