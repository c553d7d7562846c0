using System.CommandLine;
using OpSync.Cli.Arguments;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Cli.Sync;
using OpSync.Codec.Primitives;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.Libp2p.Identity;
using OpSync.Storage;
using OpSync.Sync.Storing;

namespace OpSync.Cli.Blocks;

/// <c>opsync blocks missing</c> and <c>fill</c>: list and backfill the gaps between stored blocks.
/// <remarks>The parent hash of the block above a gap identifies the gap's highest block, so no other anchor is needed.</remarks>
internal static class GapCommands
{
    public static Command Missing(StoreOptions stores)
    {
        Option<ulong?> first = First();
        RemoteOptions remote = new(hasLocalMode: true);
        Command command = new("missing", "List the gaps between stored blocks.") { first };
        remote.AddTo(command);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            if (remote.IsGiven(parsed, stores.Local))
            {
                using GatewayClient client = remote.Connect(parsed);
                RemoteGaps remoteGaps = await RemoteGaps.FindAsync(
                    client, await stores.FindChainAsync(parsed, client, cancellationToken),
                    parsed.GetValue(first), cancellationToken);
                await PrintAsync(parsed.GetValue(stores.Json), remoteGaps.ChainId, remoteGaps.Gaps);
                return ExitCode.Done;
            }

            await using StoredBlocks store = await stores.OpenAsync(parsed, cancellationToken);
            await PrintAsync(
                parsed.GetValue(stores.Json), store.Blocks.ChainId,
                await FindAsync(store.Blocks, parsed.GetValue(first), cancellationToken));
            return ExitCode.Done;
        });
        return command;
    }

    public static Command Fill(StoreOptions stores)
    {
        Option<ulong?> first = First();
        Option<string[]> peers = CommonOptions.Peers("Peer to fetch from, in addition to previously used peers");
        Option<double?> peerRate = CommonOptions.PeerRate();
        RemoteOptions remote = new(hasLocalMode: true);
        Command command = new("fill", "Backfill the gaps between stored blocks.") { first, peers, peerRate };
        remote.AddTo(command);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            await Task.Yield();   // the command must have started before a signal arrives, or the signal just kills it
            string[] addresses = ValueParser.Items(parsed.GetValue(peers));
            if (remote.IsGiven(parsed, stores.Local))
            {
                UnusedOptions.Report(parsed, "by a running service", peerRate);
                using GatewayClient client = remote.Connect(parsed);
                string chain = await stores.FindChainAsync(parsed, client, cancellationToken);
                await RemoteSync.AddPeersAsync(client, chain, addresses, cancellationToken);
                return await (await RemoteGaps.FindAsync(client, chain, parsed.GetValue(first), cancellationToken))
                    .FillAsync(client, parsed.GetValue(stores.Json), cancellationToken);
            }

            NamedPeer[] known = [.. addresses.Select(static p => NamedPeer.Read("--peer", p))];
            ChainLocation location = stores.FindSite(parsed);
            if (parsed.GetValue(first) is { } lowest) location.CheckHeight("--first", lowest);
            return await FillAsync(
                location, parsed.GetValue(first), known, parsed.GetValue(peerRate),
                parsed.GetValue(stores.Json), cancellationToken);
        });
        return command;
    }

    private static Option<ulong?> First() =>
        CommonOptions.HeightOrNone("--first", "Lowest height to include; default: the lowest stored block");

    private static async Task<IReadOnlyList<StoreJson.Span>> FindAsync(
        IBlockStore store, ulong? first, CancellationToken cancellationToken)
    {
        IReadOnlyList<BlockRun> runs = await store.GetRunsAsync(BlocksCommand.AllHeights, TrustRank.Caller, cancellationToken);
        if (runs.Count == 0) Terminal.WriteError(Gaps.EmptyStoreNote);
        Dictionary<ulong, Hash32> below = runs.ToDictionary(static i => i.Range.First, static i => i.FirstParentHash);
        ulong? genesis = runs is [{ } lowest, ..] && lowest.LastHash == store.GenesisHash ? lowest.Range.Last : null;
        return
        [
            .. Gaps.Between(runs.Select(static i => i.Range), first, genesis)
                .Select(g => new StoreJson.Span(g.First, g.Last, below[g.Last + 1].ToString())),
        ];
    }

    private static async Task<int> FillAsync(
        ChainLocation location, ulong? first, NamedPeer[] peers, double? peerRate, bool json, CancellationToken cancellationToken)
    {
        await using DataDirectory store = location.OpenWriter();
        using PeerIdentity identity = IdentityFile.LoadOrCreate(Path.Combine(location.Directory, IdentityFile.DefaultName));
        long filled = 0;
        int exitCode = ExitCode.Done;
        IReadOnlyList<StoreJson.Span> gaps = await FindAsync(store.Blocks, first, cancellationToken);
        foreach (StoreJson.Span gap in gaps)
        {
            CanonicalEntry above = (await store.Blocks.GetCanonicalAsync(gap.Last + 1, cancellationToken))!.Value;
            SyncPlan plan = SyncCommand.MakePlan(
                gap.First, gap.Last, new BlockId(gap.Last, Hash32.Parse(gap.LastHash)), peers, peerRate, timeout: 0) with
            {
                AnchorRank = above.Rank
            };
            using ProgressLine progress = new();
            SyncOutcome outcome = await new SyncSession(location.Chain, store, identity, plan)
                .RunAsync(progress.Show, cancellationToken);
            progress.Clear();
            filled += (long)(outcome.Report.Stored - outcome.StoredBefore);
            Terminal.WriteError(
                $"{gap.First}..{gap.Last}  {outcome.Result}{(outcome.Reason.Length > 0 ? ": " : "")}{outcome.Reason}");
            exitCode = outcome.ExitCode;
            if (exitCode != ExitCode.Done) break;
        }

        IReadOnlyList<StoreJson.Span> left = gaps.Count == 0 ? [] : await FindAsync(store.Blocks, first, CancellationToken.None);
        BlocksCommand.Print(
            json, new StoreJson { ChainId = location.Chain.ChainId, Filled = filled, Missing = left },
            $"{Plural.Of(filled, "block")} backfilled, {Plural.Of(left.Count, "gap")} left");
        return exitCode;
    }

    private static async Task PrintAsync(bool json, ulong chainId, IReadOnlyList<StoreJson.Span> gaps)
    {
        if (json || gaps.Count > 0)
        {
            BlocksCommand.Print(
                json, new StoreJson { ChainId = chainId, Missing = gaps },
                string.Join('\n', gaps.Select(static g => $"{g.First}..{g.Last}  {Plural.Of(g.Last - g.First + 1, "block")}")));
        }
        else
        {
            Terminal.WriteError(
                "Nothing is missing between the lowest and the highest stored block. Use --first N to include lower heights.");
        }
    }
}
