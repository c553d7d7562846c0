namespace OpSync.Hosting.Configuration;

/// <summary>Fingerprint of one setting's value, used to detect changes on reload.</summary>
/// <param name="Owner">
/// The list entry, such as <c>nodes[reth-1]</c>; empty for a service-wide setting. Entries are identified by name, so reordering
/// is not a change.
/// </param>
/// <param name="Hash">Hash of the value and of the content of any file that it references.</param>
internal sealed record SettingFingerprint(string Owner, Setting Setting, string Hash)
{
    /// <summary>Human-readable path of the setting.</summary>
    public string Path => Owner.Length == 0 ? Setting.Path : Owner + Setting.Path.Split("[]")[1];
}
