using System.CommandLine;
using OpSync.Cli.Arguments;
using OpSync.Cli.Output;
using OpSync.Codec.Primitives;
using OpSync.Demo;
using OpSync.Demo.Samples;
using OpSync.Hosting.Configuration;

namespace OpSync.Cli.Demo;

/// <summary>Hidden commands: the processes that a demo starts.</summary>
internal static class DemoParts
{
    /// <c>opsync demo-chain</c>: generates the chain that the peers serve. Runs in a separate process so that it does not affect
    /// the memory usage of the syncing process.
    public static Command Chain()
    {
        Option<string> rollup = new("--rollup") { Description = "Path to write the rollup config to", Required = true };
        Option<string> dataDir = CommonOptions.DataDir();
        Option<int> blocks = new("--blocks") { Required = true };
        Option<SampleProfile> profile = new("--profile");
        Option<ulong> blockTime = BlockMilliseconds();
        Option<bool> receipts = Receipts();
        Command command = new("demo-chain", "Generate the demo chain.") { rollup, dataDir, blocks, profile, blockTime, receipts };
        command.Hidden = true;
        command.SetAction(async (parsed, cancellationToken) =>
        {
            SampleChainOptions options = new()
            {
                Profile = parsed.GetValue(profile),
                BlockMilliseconds = parsed.GetValue(blockTime),
                HasReceipts = parsed.GetValue(receipts),
            };
            (BlockId tip, long bytes) = await DemoChain.WriteAsync(
                parsed.GetValue(rollup)!, parsed.GetValue(dataDir)!, parsed.GetValue(blocks), options, cancellationToken);
            await Console.Out.WriteLineAsync($"{tip} {bytes}", CancellationToken.None);
            return ExitCode.Done;
        });
        return command;
    }

    /// <summary><c>opsync demo-peer</c>: one serving peer.</summary>
    public static Command Peer()
    {
        Option<string> rollup = new("--rollup") { Required = true };
        Option<string> dataDir = CommonOptions.DataDir();
        Option<DemoRole> role = new("--role");
        Command command = new("demo-peer", "Run one serving peer of the demo.") { rollup, dataDir, role };
        command.Hidden = true;
        command.SetAction(async (parsed, cancellationToken) =>
        {
            await DemoPeer.RunAsync(
                ValueParser.Chain(null, parsed.GetValue(rollup)), parsed.GetValue(dataDir)!, parsed.GetValue(role),
                cancellationToken);
            return ExitCode.Done;
        });
        return command;
    }

    /// <c>opsync demo-sequencer</c>: produces and gossips blocks at the block time.
    public static Command Sequencer()
    {
        Option<string> rollup = new("--rollup") { Required = true };
        Option<string> dataDir = CommonOptions.DataDir();
        Option<ulong> blocks = new("--blocks")
        {
            Description = "Number of blocks that exist at startup",
            DefaultValueFactory = _ => 100,
        };
        Option<ulong> blockTime = BlockMilliseconds();
        Option<bool> receipts = Receipts();
        Option<ulong> withhold = new("--withhold") { Description = "Number of blocks not gossiped after the first 8" };
        Option<SampleProfile> profile = new("--profile");
        Option<ulong?> splitAt = new("--split-at")
        {
            Description = "Height at which to fork from the chain of an earlier sequencer, whose rollup config must exist",
        };
        Option<ulong> servesFrom = new("--serves-from") { Description = "The lowest block that peers can download" };
        Command command = new("demo-sequencer", "Run the demo sequencer.")
        {
            rollup, dataDir, blocks, blockTime, receipts, withhold, profile, splitAt, servesFrom,
        };
        command.Hidden = true;
        command.SetAction(async (parsed, cancellationToken) =>
        {
            SampleChainOptions options = new()
            {
                Profile = parsed.GetValue(profile),
                BlockMilliseconds = parsed.GetValue(blockTime),
                HasReceipts = parsed.GetValue(receipts),
                SplitAt = parsed.GetValue(splitAt),
                SplitSeed = 2,
            };
            await DemoSequencer.RunAsync(
                parsed.GetValue(rollup)!, parsed.GetValue(dataDir)!, options, parsed.GetValue(blocks), parsed.GetValue(withhold),
                parsed.GetValue(servesFrom), cancellationToken);
            return ExitCode.Done;
        });
        return command;
    }

    private static Option<ulong> BlockMilliseconds() =>
        new("--block-ms") { Description = "Milliseconds between blocks", DefaultValueFactory = _ => 2_000 };

    private static Option<bool> Receipts() =>
        new("--receipts") { Description = "Give the blocks token transfers, which 'demo-peer --role endpoint' serves" };
}
