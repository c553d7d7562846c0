namespace OpSync.Hosting.Configuration;

/// <summary>What was given for one setting, to compare it with what is given later.</summary>
/// <param name="Owner">Whose it is, as in <c>nodes[reth-1]</c>; empty for one of the whole service. Entries are known by name:
/// one that only moves in its list has not changed.</param>
/// <param name="Hash">A hash of the value, and of the text of a file that it names.</param>
internal sealed record SettingFingerprint(string Owner, Setting Setting, string Hash)
{
    /// <summary>Its place, for people.</summary>
    public string Path => Owner.Length == 0 ? Setting.Path : Owner + Setting.Path.Split("[]")[1];
}
