using System.Text.Json.Nodes;
using OpSync.Hosting.Configuration;

namespace OpSync.Cli.Config;

/// <summary>Formats the settings that have a value, each with its origin. Secrets are masked.</summary>
internal static class EffectiveConfig
{
    public static IEnumerable<string> ToLines(SettingValues values) =>
        Rows(values).Select(static r => $"{r.Path} = {string.Join(", ", r.Items)}  ({r.Origin})");

    public static string ToJson(SettingValues values) => new JsonObject
    {
        ["settings"] = new JsonArray(
        [
            .. Rows(values).Select(static r => new JsonObject
            {
                ["path"] = r.Path,
                ["value"] = SettingTable.Get(r.Path).Kind switch
                {
                    SettingKind.List => new JsonArray([.. r.Items.Select(static i => JsonValue.Create(i))]),
                    SettingKind.Switch => JsonValue.Create(r.Items is ["true"]),
                    SettingKind.Whole or SettingKind.Decimal =>
                        JsonValue.Create(double.Parse(r.Items[0], System.Globalization.CultureInfo.InvariantCulture)),
                    _ => (JsonNode)JsonValue.Create(r.Items[0]),
                },
                ["origin"] = r.Origin,
            }),
        ]),
    }.ToJsonString();

    private static IEnumerable<(string Path, IReadOnlyList<string> Items, string Origin)> Rows(SettingValues values) =>
        from section in SettingTable.All.GroupBy(static s => s.Path.Split("[]")[0])
        from index in section.First().IsIndexed ? values.Entries(section.Key) : [0]
        from setting in section.Select(s => s.At(index))
        let items = values.Display(setting)
        where items.Count > 0
        select (setting.Path, items, values.Has(setting) ? values.SourceOf(setting) : "default");
}
