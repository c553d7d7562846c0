using System.Reflection;

namespace OpSync.Hosting.Configuration;

/// <summary>Lists the declarations in <see cref="Settings"/>, and finds them by the paths that users write.</summary>
internal static class SettingTable
{
    /// <summary>All settings, in the order of their declarations.</summary>
    public static IReadOnlyList<Setting> All { get; } =
    [
        .. typeof(Settings).GetFields(BindingFlags.Public | BindingFlags.Static).OrderBy(static f => f.MetadataToken)
            .Select(static f => f.GetValue(null)).Select(static v => v is EntrySetting entry ? entry.Declaration : v)
            .OfType<Setting>(),
    ];

    private static readonly Dictionary<string, Setting> ByPath = All.ToDictionary(static s => s.Path);

    /// <summary>Returns the setting for a path with indices, or null.</summary>
    public static Setting? Find(string path) => ByPath.GetValueOrDefault(Setting.Generic(path));

    /// <summary>Returns the setting for a path with indices that is known to exist.</summary>
    public static Setting Get(string path) => ByPath[Setting.Generic(path)];
}
