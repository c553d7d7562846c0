using System.CommandLine;
using System.Text.Json;
using OpSync.Cli.Arguments;
using OpSync.Cli.Output;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Hosting.Configuration;
using OpSync.Sync.Storing;

namespace OpSync.Cli.Blocks;

/// <c>opsync blocks</c>: inspects and prunes stored blocks.
internal static class BlocksCommand
{
    public static readonly BlockRange AllHeights = new(0, long.MaxValue);

    public static Command Create()
    {
        StoreOptions stores = new();
        Command count = new("count", "Show the number of stored blocks.");
        count.SetAction(async (parsed, ct) =>
        {
            await using StoredBlocks store = await stores.OpenAsync(parsed, ct);
            long blocks = await store.Blocks.CountAsync(ct);
            Print(
                parsed.GetValue(stores.Json), new StoreJson { ChainId = store.Blocks.ChainId, Blocks = blocks },
                blocks.ToString(System.Globalization.CultureInfo.InvariantCulture));
            return ExitCode.Done;
        });

        Command runs = new("runs", "List the contiguous runs of stored blocks.") { Aliases = { "islands" } };
        async Task<int> ListAsync(ParseResult parsed, CancellationToken ct)
        {
            await using StoredBlocks store = await stores.OpenAsync(parsed, ct);
            IReadOnlyList<BlockRun> found = await store.Blocks.GetRunsAsync(AllHeights, TrustRank.Caller, ct);
            StoreJson result = new()
            {
                ChainId = store.Blocks.ChainId,
                Islands = [.. found.Select(i => new StoreJson.Span(i.Range.First, i.Range.Last, i.LastHash.ToString()))],
            };
            if (found.Count == 0 && !parsed.GetValue(stores.Json))
            {
                Terminal.WriteError("No blocks are stored.");
            }
            else
            {
                Print(parsed.GetValue(stores.Json), result, string.Join('\n', found.Select(
                    static i => $"{i.Range.First}..{i.Range.Last}  {Plural.Of(i.Range.Count, "block")}, top {i.LastHash}")));
            }

            return ExitCode.Done;
        }

        runs.SetAction(ListAsync);

        Argument<ulong> number = new("N") { Description = "Height", CustomParser = CommonOptions.ReadHeight };
        Option<string?> ssz = new("--ssz") { Description = "Write the block's SSZ bytes to this file", HelpName = "FILE" };
        Command show = new("show", "Show a stored block.") { number, ssz };
        show.SetAction(async (parsed, ct) =>
        {
            await using StoredBlocks store = await stores.OpenAsync(parsed, ct);
            ChainSpec chain = store.Chain;
            ulong height = parsed.GetValue(number);
            StoredBlock? block = await store.Blocks.GetAsync(height, TrustRank.Caller, ct);
            if (block is null)
                throw new CommandFailedException($"Height {height} is not stored. 'opsync blocks runs' lists the stored blocks.");
            PayloadResponseReader reader = new(chain);
            PayloadFault fault = reader.Read(block.Wire.Span, height, out BlockInfo facts);
            if (fault != PayloadFault.None) throw new CommandFailedException($"Failed to decode block {height}: {fault}.");
            if (parsed.GetValue(ssz) is { } file) await File.WriteAllBytesAsync(file, reader.Ssz.ToArray(), ct);
            CanonicalEntry? entry = await store.Blocks.GetCanonicalAsync(height, ct);
            StoredBlockJson result = new()
            {
                Number = height,
                Hash = facts.Hash.ToString(),
                ParentHash = facts.ParentHash.ToString(),
                Timestamp = facts.Timestamp,
                Fork = chain.ForkAt(facts.Timestamp).ToString(),
                PayloadVersion = (int)facts.Version,
                Transactions = facts.TransactionCount,
                SszBytes = facts.SszLength,
                WireBytes = block.Wire.Length,
                Rank = (entry?.Rank ?? TrustRank.None).ToString(),
                L1Origin = OriginOf(reader.Ssz, facts.Version, chain),
            };
            if (parsed.GetValue(stores.Json))
            {
                Console.Out.WriteLine(JsonSerializer.Serialize(result, CliJson.Default.StoredBlockJson));
            }
            else
            {
                Console.Out.WriteLine(
                    $"number       {result.Number}\nhash         {result.Hash}\nparent       {result.ParentHash}\n"
                    + $"timestamp    {result.Timestamp}");
                Console.Out.WriteLine(
                    $"fork         {result.Fork} (payload V{result.PayloadVersion})\ntransactions {result.Transactions}\n"
                    + $"SSZ bytes    {result.SszBytes}");
                Console.Out.WriteLine(
                    $"wire bytes   {result.WireBytes}\ntrust        {result.Rank}\nL1 origin    {result.L1Origin ?? "none"}");
            }

            return ExitCode.Done;
        });

        Option<string?> anchor = CommonOptions.Anchor("Block that must be stored with this hash");
        Command verify = new("verify", "Verify the hash and parent link of every stored block.") { anchor };
        verify.SetAction(async (parsed, ct) =>
        {
            BlockId? trusted = parsed.GetValue(anchor) is { } text ? ValueParser.Block("--anchor", text) : null;
            await using StoredBlocks store = await stores.OpenAsync(parsed, ct);
            ChainSpec chain = store.Chain;
            (long verified, string? problem) = await StoreChecks.VerifyAsync(store.Blocks, chain, trusted, ct);
            Print(
                parsed.GetValue(stores.Json), new StoreJson { ChainId = chain.ChainId, Verified = verified, Problem = problem },
                $"{Plural.Of(verified, "block")} verified" + (problem is null ? "" : $", then: {problem}"));
            if (problem is null) await ReportGapsAsync(store.Blocks, ct);
            return problem is null ? ExitCode.Done : ExitCode.Failed;
        });

        Command command = new("blocks", "Inspect, backfill and prune stored blocks.")
        {
            runs, count, GapCommands.Missing(stores), GapCommands.Fill(stores), show, verify, PruneCommand.Create(stores),
        };
        stores.AddTo(command);
        command.SetAction(ListAsync);
        return command;
    }

    private static async Task ReportGapsAsync(IBlockStore store, CancellationToken cancellationToken)
    {
        int runs = (await store.GetRunsAsync(AllHeights, TrustRank.Caller, cancellationToken)).Count;
        if (runs > 1)
            Terminal.WriteError($"Not checked: the links between {runs} separate runs. 'opsync blocks runs' lists them.");
    }

    private static string? OriginOf(ReadOnlySpan<byte> ssz, PayloadVersion version, ChainSpec chain) =>
        ExecutionPayloadView.Read(ssz, version, out ExecutionPayloadView view) == PayloadFault.None
        && L2BlockRef.TryRead(view, chain, out L2BlockRef reference) ? reference.L1Origin?.ToString() : null;

    public static void Print(bool json, StoreJson result, string text) =>
        Console.Out.WriteLine(json ? JsonSerializer.Serialize(result, CliJson.Default.StoreJson) : text);
}
