using System.CommandLine;
using OpSync.Contracts.Nodes;
using OpSync.Hosting;

namespace OpSync.Cli.Arguments;

/// <summary>Options for an execution client's sync mode, including op-node-compatible flag names.</summary>
internal sealed class SyncModeOptions
{
    private readonly Option<string?> _mode = Flag.Of<string?>("--sync-mode", "MODE",
        "How a client that is far behind gets blocks: consensus-layer (from OpSync) or execution-layer (its peers)",
        "--syncmode");

    private readonly Option<bool?> _engineSync = new("--l2.engine-sync")
    {
        Description = "The old name of --sync-mode execution-layer",
        Hidden = true,
    };

    private readonly Option<bool?> _skips = new("--skip-sync-start-check", "--l2.skip-sync-start-check")
    {
        Description = "Do not search for a common L1 block below the client's safe head",
    };

    public void AddTo(Command command, bool isHidden = false)
    {
        _mode.Hidden = isHidden;
        _skips.Hidden = isHidden;
        command.Options.Add(_mode);
        command.Options.Add(_engineSync);
        command.Options.Add(_skips);
    }

    public string? Mode(ParseResult parsed)
    {
        string? mode = parsed.GetValue(_mode);
        if (parsed.GetValue(_engineSync) is not { } isOn)
        {
            return mode is null || SyncModeText.Find(mode) is not null
                ? mode : throw new UsageException($"--sync-mode '{mode}' is not consensus-layer or execution-layer.");
        }

        if (mode is not null)
            throw new UsageException("--l2.engine-sync and --sync-mode cannot be combined: use only --sync-mode.");
        return SyncModeText.Format(isOn ? NodeSyncMode.ExecutionLayer : NodeSyncMode.ConsensusLayer);
    }

    public bool? Skips(ParseResult parsed) => parsed.GetValue(_skips);
}
