using System.Text.Json.Nodes;

namespace OpSync.Hosting.Configuration;

/// <summary>Generates the JSON Schema of the configuration file from the settings table.</summary>
internal static class ConfigSchema
{
    /// <summary>The key with which a file refers to its schema.</summary>
    public const string Key = "$schema";

    public static JsonObject Create()
    {
        JsonObject root = Section();
        root.Insert(0, Key, "http://json-schema.org/draft-07/schema#");
        root.Insert(1, "title", "OpSync configuration");
        root["properties"]![Key] = new JsonObject { ["type"] = "string" };
        foreach (Setting setting in SettingTable.All)
        {
            string[] names = setting.Path.Split('.');
            JsonNode section = root;
            foreach (string name in names[..^1])
            {
                section = name.EndsWith("[]", StringComparison.Ordinal)
                    ? (section["properties"]![name[..^2]] ??=
                        new JsonObject { ["type"] = "array", ["items"] = Section() })["items"]!
                    : section["properties"]![name] ??= Section();
            }

            section["properties"]![names[^1]] = Of(setting);
        }

        return root;
    }

    private static JsonObject Section() =>
        new() { ["type"] = "object", ["additionalProperties"] = false, ["properties"] = new JsonObject() };

    private static JsonObject Of(Setting setting)
    {
        // Any value may be written as a string, which is how it can refer to a variable.
        JsonObject schema = new()
        {
            ["description"] = setting.IsLive ? $"{setting.Description}." : $"{setting.Description}. Requires a restart.",
            ["type"] = setting.Kind switch
            {
                SettingKind.Whole => new JsonArray("integer", "string"),
                SettingKind.Decimal or SettingKind.Text => new JsonArray("number", "string"),
                SettingKind.Switch => new JsonArray("boolean", "string"),
                SettingKind.List => new JsonArray("array", "string"),
                _ => new JsonArray("string"),
            },
        };
        bool isNumber = setting.Kind is SettingKind.Whole or SettingKind.Decimal;
        if (setting.Kind == SettingKind.List) schema["items"] = new JsonObject { ["type"] = "string" };
        if (isNumber) schema[setting.Kind == SettingKind.Whole ? "minimum" : "exclusiveMinimum"] = setting.Min;
        if (isNumber) schema["maximum"] = setting.Max;
        if (setting.Default is { } value)
            schema["default"] = isNumber || setting.Kind == SettingKind.Switch ? JsonNode.Parse(value) : value;
        return schema;
    }
}
