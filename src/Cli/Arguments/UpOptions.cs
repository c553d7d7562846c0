using System.CommandLine;
using System.CommandLine.Parsing;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;

namespace OpSync.Cli.Arguments;

/// <summary>The flags of <c>opsync up</c>, <c>silo</c> and <c>gateway</c>, generated from the settings table.</summary>
internal sealed class UpOptions
{
    private const string SetFlag = "--set";

    private readonly Option<string?> _config = new("--config")
    {
        Description = "Configuration file; defaults to opsync.json in the current directory, if it exists",
        HelpName = "FILE"
    };
    private readonly Option<string[]> _set = new(SetFlag)
    {
        Description = "Any setting by its path, for example --set chains[1].network=op-sepolia",
        HelpName = "PATH=VALUE"
    };
    private readonly List<(Setting Setting, Option Option)> _flags = [];
    private readonly SyncModeOptions _mode = new();
    private readonly (Setting Setting, Option Option)[] _firstChain =
    [
        (Settings.ChainNetwork[0], CommonOptions.Network()),
        (Settings.ChainRollup[0], CommonOptions.Rollup()),
        (Settings.ChainPeers[0], CommonOptions.Peers("Peer of the first chain")),
        (Settings.ChainEndpoints[0], Flag.Of<string[]>("--endpoint", "URL",
            "Execution client or provider to fetch blocks of the first chain from; repeatable")),
        (Settings.ChainSigner[0], Flag.Of<string?>(
            "--signer", "ADDRESS", "Address that signs the new blocks of the first chain")),
        (Settings.ChainL1[0], Flag.Of<string?>("--l1", "URL", "L1 endpoint from which the first chain's signer is read")),
        (Settings.ChainSource[0], Flag.Of<string[]>(
            "--source", "URL", "Trusted op-node or execution client of the first chain; repeatable")),
        (Settings.ChainKeep[0], Flag.Of<string?>("--keep", "AMOUNT",
            "Block retention of the first chain: blocks (100000), days (30d) or a size (50GB)")),
        (Settings.ChainAnchors[0],
            new Option<string[]>("--anchor")
            {
                Description = "Trusted block of the first chain; repeatable",
                HelpName = "NUMBER:HASH"
            }),
        (Settings.NodeEngine[0], Flag.Of<string?>("--engine", "URL",
            "Engine API of an execution client to keep at the tip; list further clients in the configuration file", "--l2")),
        (Settings.NodeJwtSecret[0], Flag.Of<string?>(
            "--engine-jwt", "FILE", "File with the secret of that Engine API", "--l2.jwt-secret")),
    ];

    public UpOptions()
    {
        foreach (Setting setting in SettingTable.All.Where(s => !s.IsIndexed))
        {
            string description = setting.DefaultText.Length == 0 ? setting.Help : $"{setting.Help} [{setting.DefaultText}]";
            _flags.Add((setting, setting.Kind switch
            {
                SettingKind.List => new Option<string[]>(setting.Flag) { Description = description, HelpName = "TEXT" },
                SettingKind.Switch => new Option<bool?>(setting.Flag) { Description = description },
                _ => new Option<string?>(setting.Flag)
                {
                    Description = description,
                    HelpName = setting.Kind switch
                    {
                        SettingKind.Whole or SettingKind.Decimal => "N",
                        SettingKind.Path => setting == Settings.DataDir ? "DIR" : "FILE",
                        _ => "TEXT",
                    },
                },
            }));
        }
    }

    /// <summary>Returns true if a command has these flags.</summary>
    public static bool BelongTo(Command command) => command.Options.Any(static o => o.Name == SetFlag);

    /// <summary>Adds all flags to a command. Those that have no effect on its role are accepted, but hidden.</summary>
    /// <param name="role">Null for a command that works for every role.</param>
    public void AddTo(Command command, Role? role = null)
    {
        foreach ((Setting setting, Option option) in _firstChain.Concat(_flags)) option.Hidden = IsUnused(setting);
        command.Options.Add(_config);
        foreach ((_, Option option) in _firstChain) command.Options.Add(option);
        _mode.AddTo(command, isHidden: IsUnused(Settings.NodeSyncMode.Declaration));
        foreach ((_, Option option) in _flags) command.Options.Add(option);
        command.Options.Add(_set);

        bool IsUnused(Setting setting) => role is { } own && !setting.Roles.Contains(own);
    }

    /// <summary>Reads settings from the file, the environment and flags, in increasing precedence.</summary>
    public SettingValues Read(ParseResult parsed)
    {
        SettingValues values = Read(parsed, parsed.GetValue(_config));
        if (values.ConfigFile is not null || values.HasUnreadFile) return values;
        if (RestoredConfig.Find(values.DataDir) is not { } restored) return values;

        // Flags and variables address chains and nodes by position, so they could change the wrong entries of that file.
        if (values.Entries(Settings.Chains).Count > 0 || values.Entries(Settings.Nodes).Count > 0)
        {
            values.Note = $"The restored configuration is not used. To use it, add --config {restored}.";
            return values;
        }

        values = Read(parsed, restored);
        values.Note = $"Settings are taken from the restored file {restored}.";
        return values;
    }

    private SettingValues Read(ParseResult parsed, string? file)
    {
        SettingValues values = AmbientConfig.Read(file);
        foreach ((Setting setting, Option option) in _flags.Concat(_firstChain)) Add(values, parsed, setting.Path, option);
        if (_mode.Mode(parsed) is { } mode) values.AddText(Settings.NodeSyncMode[0].Path, mode, "--sync-mode");
        if (_mode.Skips(parsed) is { } skips)
            values.AddText(Settings.NodeSkipSyncStartCheck[0].Path, skips ? "true" : "false", "--skip-sync-start-check");
        foreach (string text in parsed.GetValue(_set) ?? [])
        {
            int sign = text.IndexOf('=', StringComparison.Ordinal);
            if (sign > 0) values.AddText(text[..sign], text[(sign + 1)..], "--set");
            else throw new UsageException("Invalid --set: expected PATH=VALUE.");
        }

        return values;
    }

    private static void Add(SettingValues values, ParseResult parsed, string path, Option option)
    {
        if (parsed.GetResult(option) is not OptionResult { Implicit: false } given) return;
        switch (option)
        {
            case Option<string[]> list:
                values.AddList(path, parsed.GetValue(list) ?? [], option.Name);
                break;
            case Option<bool?> flag:
                values.AddText(path, given.Tokens.Count == 0 || parsed.GetValue(flag) == true ? "true" : "false", option.Name);
                break;
            default:
                values.AddText(path, parsed.GetValue((Option<string?>)option) ?? "", option.Name);
                break;
        }
    }
}
