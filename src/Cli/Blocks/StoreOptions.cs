using System.CommandLine;
using OpSync.Cli.Arguments;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;

namespace OpSync.Cli.Blocks;

/// <summary>Options that select the block store for <c>opsync blocks</c> commands.</summary>
internal sealed class StoreOptions
{
    private readonly Option<string> _dataDir = CommonOptions.DataDir();
    private readonly Option<string?> _postgres = CommonOptions.Postgres();
    private readonly Option<string?> _network = CommonOptions.Network();
    private readonly Option<string?> _rollup = CommonOptions.Rollup();

    public Option<bool> Json { get; } = CommonOptions.Json();

    /// <summary>Options that select a store directly, without a running service.</summary>
    public IEnumerable<Option> Local => [_dataDir, _postgres];

    public void AddTo(Command command)
    {
        foreach (Option option in (Option[])[_dataDir, _postgres, _network, _rollup, Json])
        {
            option.Recursive = true;
            command.Options.Add(option);
        }
    }

    /// <summary>Opens the specified store, or by default that of the locally configured service.</summary>
    public Task<StoredBlocks> OpenAsync(ParseResult parsed, CancellationToken cancellationToken, bool isWriter = false)
    {
        string? path = parsed.GetValue(_dataDir);
        string? database = parsed.GetValue(_postgres);
        if (path is null && database is null)
        {
            (path, database) = AmbientConfig.Stores();
            if (database is not null || !Directory.Exists(path)) path = null;
        }

        string? network = parsed.GetValue(_network);
        string? rollup = parsed.GetValue(_rollup);
        return StoredBlocks.OpenAsync(
            path, database, network is null && rollup is null ? null : ValueParser.Chain(network, rollup),
            isWriter, cancellationToken);
    }

    /// <summary>Resolves the data directory for a command that downloads into it.</summary>
    public ChainLocation FindSite(ParseResult parsed) => parsed.GetValue(_postgres) is null
        ? ChainLocation.Find(parsed.GetValue(_dataDir), parsed.GetValue(_network), parsed.GetValue(_rollup))
        : throw new UsageException(
            "Only the running service can add blocks to a database. Specify --gateway URL instead of --postgres.");

    /// <summary>Resolves the specified chain to its name or ID in the remote service.</summary>
    public Task<string> FindChainAsync(
        ParseResult parsed, OpSync.Cli.Remote.GatewayClient client, CancellationToken cancellationToken) =>
        OpSync.Cli.Remote.RemoteChain.FindAsync(client, parsed.GetValue(_network), parsed.GetValue(_rollup), cancellationToken);
}
