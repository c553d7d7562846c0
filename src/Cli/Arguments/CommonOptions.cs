using System.CommandLine;
using System.CommandLine.Parsing;
using OpSync.Cli.Output;
using OpSync.Codec.OpStack;
using OpSync.Gateway.Heights;
using OpSync.Hosting.Configuration;

namespace OpSync.Cli.Arguments;

/// <summary>Options that several commands share.</summary>
internal static class CommonOptions
{
    public static Option<string?> Network() => new("--network")
    {
        Description = "Name of a known network as in op-node, for example op-mainnet, op-sepolia or unichain-mainnet; "
            + "an unknown name prints the full list",
        HelpName = "NAME"
    };

    public static Option<string?> Rollup() =>
        new("--rollup") { Description = "Rollup config file, in op-node's format", HelpName = "FILE" };

    public static Option<string> DataDir() => new("--data-dir")
    {
        Description = "Data directory, or that of one chain; defaults to that of the locally configured service, or opsync-data",
        HelpName = "DIR"
    };

    /// <summary>The data directory of a service.</summary>
    public static Option<string?> ServiceDir() =>
        Flag.Of<string?>(
            "--data-dir", "DIR", "Data directory; defaults to that of the locally configured service, or opsync-data");

    /// <summary>
    /// Environment variable that specifies the database if no flag does. <c>opsync up</c> uses the same variable.
    /// </summary>
    public const string PostgresVariable = "OPSYNC_POSTGRES";

    public static Option<string?> Postgres() => new("--postgres")
    {
        Description = $"Connection string; defaults to the environment variable {PostgresVariable}",
        HelpName = "TEXT"
    };

    public static Option<bool> Json() => new("--json") { Description = "Print one JSON object as the last line of stdout" };

    public static Option<double?> PeerRate() => new("--peer-rate")
    {
        Description = "Fixed number of blocks per second to request from one peer; "
            + "by default the rate adapts, starting at op-node's limit of 4",
        HelpName = "R"
    };

    public static Option<string?> Anchor(string description) => Flag.Of<string?>("--anchor", "NUMBER:HASH", description);

    /// <summary>Resolves the chain for a command that starts immediately. Warnings go to stderr.</summary>
    public static ChainSpec ChainToRun(string? network, string? rollup, out ReadOnlyMemory<byte>? json) =>
        ValueParser.Chain(network, rollup, note => Terminal.WriteError($"warning: {rollup ?? network}: {note}"), out json);

    public static Option<ulong> Height(string name, string description) =>
        new(name) { Description = description, HelpName = "N", Required = true, CustomParser = ReadHeight };

    public static Option<ulong?> HeightOrNone(string name, string description) =>
        new(name) { Description = description, HelpName = "N", CustomParser = static result => ReadHeight(result) };

    public static ulong ReadHeight(ArgumentResult result)
    {
        string text = result.Tokens[0].Value;
        if (HeightParser.ParseNumber(text) is { } height) return height;
        result.AddError($"'{text}' is not a block number: expected a whole number such as 109279679 or 109,279,679.");
        return 0;
    }

    /// <summary>Creates an option for peers in the formats that <see cref="NamedPeer"/> parses.</summary>
    public static Option<string[]> Peers(string what) => Flag.Of<string[]>("--peer", "PEER",
        $"{what}: a multiaddr with its peer id, or enode://... of an execution client; repeatable");
}
