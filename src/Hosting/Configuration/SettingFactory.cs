using System.Globalization;

namespace OpSync.Hosting.Configuration;

/// <summary>Creates setting declarations. The type of a single value is nullable unless the setting has a default.</summary>
internal static class SettingFactory
{
    private static readonly CultureInfo Culture = CultureInfo.InvariantCulture;

    public static Setting<string?> Text(string path, string description) =>
        new(path, SettingKind.Text, null, description, static v => v is [var text] ? text : null);

    public static Setting<string> Text(string path, string fallback, string description) =>
        new(path, SettingKind.Text, fallback, description, static v => v[0]);

    public static Setting<string?> FilePath(string path, string description) =>
        Text(path, description) with { Kind = SettingKind.Path };

    public static Setting<string> FilePath(string path, string fallback, string description) =>
        Text(path, fallback, description) with { Kind = SettingKind.Path };

    public static Setting<IReadOnlyList<string>> List(string path, string description) => List(path, null, description);

    public static Setting<IReadOnlyList<string>> List(string path, string? fallback, string description) =>
        new(path, SettingKind.List, fallback, description, static v => v);

    public static Setting<int?> Whole(string path, string description) =>
        new(path, SettingKind.Whole, null, description, static v => v is [var text] ? int.Parse(text, Culture) : null);

    public static Setting<int> Whole(string path, long fallback, string description) =>
        new(path, SettingKind.Whole, fallback.ToString(Culture), description, static v => int.Parse(v[0], Culture));

    public static Setting<double?> Number(string path, string description) =>
        new(path, SettingKind.Decimal, null, description, static v => v is [var text] ? double.Parse(text, Culture) : null);

    public static Setting<double> Number(string path, double fallback, string description) =>
        new(path, SettingKind.Decimal, fallback.ToString(Culture), description, static v => double.Parse(v[0], Culture));

    public static Setting<bool?> Switch(string path, string description) =>
        new(path, SettingKind.Switch, null, description, static v => v is [var text] ? text == "true" : null);

    public static Setting<bool> Switch(string path, bool fallback, string description) =>
        new(path, SettingKind.Switch, fallback ? "true" : "false", description, static v => v is ["true"]);
}
