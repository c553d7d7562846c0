using System.CommandLine;
using System.CommandLine.Parsing;
using OpSync.Cli.Output;
using OpSync.Codec.OpStack;
using OpSync.Hosting.Configuration;

namespace OpSync.Cli.Arguments;

/// <summary>Options that several commands share.</summary>
internal static class CommonOptions
{
    public static Option<string?> Network() => new("--network")
    {
        Description = "Name of a known network as op-node has it, for instance op-mainnet, op-sepolia or unichain-mainnet; "
            + "a name that is not known lists all",
        HelpName = "NAME"
    };

    public static Option<string?> Rollup() =>
        new("--rollup") { Description = "Rollup configuration file, as op-node writes it", HelpName = "FILE" };

    public static Option<string> DataDir() => new("--data-dir")
    {
        Description = "Directory of the stored blocks; without it that of the service set up here, or opsync-data",
        HelpName = "DIR"
    };

    /// <summary>The data directory of a service.</summary>
    public static Option<string?> ServiceDir() =>
        Flag.Of<string?>("--data-dir", "DIR", "Data directory; without it that of the service set up here, or opsync-data");

    /// <summary>
    /// Environment variable that specifies the database if no flag does. <c>opsync up</c> uses the same variable.
    /// </summary>
    public const string PostgresVariable = "OPSYNC_POSTGRES";

    public static Option<string?> Postgres() => new("--postgres")
    {
        Description = $"Connection string; without it the environment variable {PostgresVariable}",
        HelpName = "TEXT"
    };

    public static Option<bool> Json() => new("--json") { Description = "Print one JSON object as the last line of stdout" };

    public static Option<double?> PeerRate() => new("--peer-rate")
    {
        Description = "Blocks per second to ask of one peer, whatever it grants; "
            + "without it 4, as op-node grants, or what the peer turns out to grant",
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
        if (!BlockArgumentParser.TryHeight(text, out ulong height))
            result.AddError($"'{text}' is no height: give a whole number such as 109279679 or 109,279,679.");
        return height;
    }

    /// <summary>Creates an option for peers in the formats that <see cref="NamedPeer"/> parses.</summary>
    public static Option<string[]> Peers(string what) => Flag.Of<string[]>("--peer", "PEER",
        $"{what}: a multiaddr with its peer id, or enode://... of an execution client; may be given several times");
}
