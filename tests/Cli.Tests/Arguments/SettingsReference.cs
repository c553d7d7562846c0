using System.Text;
using OpSync.Hosting.Configuration;

namespace OpSync.Cli.Tests.Arguments;

/// <summary>Renders the tables of docs/reference/configuration.md, one per task.</summary>
internal static class SettingsReference
{
    /// <summary>A setting belongs to the group with the longest prefix of its path.</summary>
    private static readonly (string Title, string[] Prefixes)[] Groups =
    [
        ("Select chains", ["chains[].network", "chains[].rollup", "chains[].name"]),
        ("Trust sources and the sequencer", ["chains[]."]),
        ("Add nodes", ["observe", "nodes[]."]),
        ("Backfill blocks", ["chains[].endpoints", "chains[].follow.depth", "fetch.", "memoryBudgetMib"]),
        ("Store and prune data",
            ["dataDir", "allowNetworkDisk", "chains[].dataDir", "chains[].keep", "chains[].receipts", "chains[].state."]),
        ("Connect to peers", ["chains[].peers", "p2p.", "eth."]),
        ("Expose and secure the API", ["http."]),
        ("Limit API callers", ["http.limits."]),
        ("Monitor and alert", ["log.", "alerts.", "otlp."]),
        ("Run an HA pair", ["pair."]),
        ("Run a PostgreSQL cluster", ["postgres", "cluster.", "health.", "p2p.keyDir"]),
    ];

    public static string Render()
    {
        ILookup<string, Setting> settings = SettingTable.All.ToLookup(GroupOf);
        StringBuilder page = new();
        foreach ((string title, _) in Groups)
        {
            page.Append("\n### ").Append(title);
            page.Append("\n\n| Setting | Default | Description |\n|---|---|---|\n");
            page.AppendJoin("", settings[title].Select(Row));
        }

        return page.ToString();
    }

    private static string GroupOf(Setting setting)
    {
        IEnumerable<string> titles =
            from entry in Groups
            from prefix in entry.Prefixes
            where setting.Path.StartsWith(prefix, StringComparison.Ordinal)
            orderby prefix.Length descending
            select entry.Title;
        return titles.FirstOrDefault() ?? throw new InvalidOperationException($"Add {setting.Path} to a group.");
    }

    private static string Row(Setting setting)
    {
        string fallback = setting.Default is not null || setting.HasDefaultKeyword
            ? $"`{setting.DefaultText}`" : setting.DefaultText;
        return $"| `{setting.Path}` | {fallback} | {setting.Help}{(setting.IsLive ? "" : "†")} |\n";
    }
}
