using System.CommandLine;
using Microsoft.Extensions.Logging;
using OpSync.Cli.Arguments;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using OpSync.Gateway.Heights;
using OpSync.Gateway.Json;
using OpSync.Gateway.Streaming.Rules;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.Libp2p.Identity;
using OpSync.Storage;
using OpSync.Sync.Chains;
using OpSync.Sync.Ranges;

namespace OpSync.Cli.Sync;

/// <summary><c>opsync sync</c>: fills one range and exits.</summary>
internal static class SyncCommand
{
    public static Command Create()
    {
        Option<string?> network = CommonOptions.Network();
        Option<string?> rollup = CommonOptions.Rollup();
        Option<string[]> peers = CommonOptions.Peers("Peer to fetch blocks from");
        RpcEndpointOptions endpoints = new("Execution client or RPC provider to fetch blocks from; repeatable");
        Option<string?> to = Flag.Of<string?>("--to", "BLOCK",
            "Sync to one block instead of a range: safe, finalized, unsafe, latest, or the hash of a block that you trust");
        Option<string?> source = Flag.Of<string?>(
            "--source", "URL", "Trusted op-node or execution client that reports the heads for --to");
        Option<string?> sourceKind = Flag.Of<string?>(
            "--source-kind", "KIND", "Type of --source: opNode or execution; default: detected");
        Option<ulong?> first = CommonOptions.HeightOrNone(
            "--first", "First block, inclusive; optional with --to if blocks are already stored");
        Option<ulong?> last = CommonOptions.HeightOrNone("--last", "Last block, inclusive; default: the latest trusted block");
        Option<string?> anchor = CommonOptions.Anchor(
            "Trusted block at --last or up to 8192 above it; default: the latest block signed by the sequencer");
        Option<string?> signer = Flag.Of<string?>("--signer", "ADDRESS", "Address that signs the chain's new blocks");
        Option<string> dataDir = CommonOptions.DataDir();
        RemoteOptions remote = new(hasLocalMode: true);
        Option<double?> peerRate = CommonOptions.PeerRate();
        Option<double> timeout = new("--timeout")
        {
            Description = "Timeout in seconds (exit code 3); default: stop after a minute without progress",
            HelpName = "S"
        };
        Option<bool> json = CommonOptions.Json();
        Option<bool> verbose = new("--verbose") { Description = "Log to stderr" };

        Command command = new("sync", "Backfill a block range from peers and RPC endpoints, verified by hash chain to an anchor.")
        {
            network, rollup, peers, to, source, sourceKind, first, last, anchor, signer, dataDir, peerRate, timeout,
            json, verbose,
        };
        endpoints.AddTo(command);
        remote.AddTo(command);
        command.Validators.Add(result =>
        {
            if (result.GetResult(first) is null && result.GetResult(to) is null) result.AddError("Option '--first' is required.");
        });
        command.SetAction(async (parsed, cancellationToken) =>
        {
            await Task.Yield();   // the command must have started before a signal arrives, or the signal just kills it
            if (parsed.GetValue(to) is null) UnusedOptions.Report(parsed, "without --to", source, sourceKind);
            else UnusedOptions.Report(parsed, "with --to", last, anchor);
            if (remote.IsGiven(parsed, [dataDir, source, sourceKind, signer, peerRate, .. endpoints.All]))
            {
                if (endpoints.AnyIn(parsed))
                {
                    throw new UsageException(
                        "--endpoint cannot be used with --gateway. Set a service's endpoints in its configuration.");
                }

                double timeoutSeconds = RemoteSync.CheckTimeout(parsed.GetValue(timeout));
                BlockId? trusted = parsed.GetValue(anchor) is { } given ? ValueParser.Block("--anchor", given) : null;
                using GatewayClient client = remote.Connect(parsed, timeoutSeconds);
                string chain = await RemoteChain.FindAsync(
                    client, parsed.GetValue(network), parsed.GetValue(rollup), cancellationToken);
                await RemoteSync.AddPeersAsync(client, chain, ValueParser.Items(parsed.GetValue(peers)), cancellationToken);
                if (parsed.GetValue(to) is { } goal)
                {
                    return await RemoteSync.SyncToTargetAsync(
                        client, chain, goal, parsed.GetValue(first), timeoutSeconds, parsed.GetValue(json), cancellationToken);
                }

                RangeReport range = await RemoteSync.PostAsync(
                    client, chain, parsed.GetValue(first)!.Value, parsed.GetValue(last), trusted, cancellationToken);
                return await RemoteSync.WatchAsync(client, range, timeoutSeconds, parsed.GetValue(json), cancellationToken);
            }

            string[] addresses = ValueParser.Items(parsed.GetValue(peers));
            if (addresses.Length == 0 && !endpoints.AnyIn(parsed))
            {
                throw new UsageException(
                    "No block source specified. "
                    + "Use --peer PEER or --endpoint URL, or --gateway URL to sync in a running service.");
            }

            ChainLocation location = ChainLocation.Find(
                parsed.GetValue(dataDir), parsed.GetValue(network), parsed.GetValue(rollup));
            SyncPlan plan = endpoints.Complete(MakePlan(
                parsed.GetValue(first) ?? 0, parsed.GetValue(last),
                parsed.GetValue(anchor) is { } anchorText ? ValueParser.Block("--anchor", anchorText) : null,
                [.. addresses.Select(p => NamedPeer.Read("--peer", p))],
                parsed.GetValue(peerRate), parsed.GetValue(timeout)) with
            {
                LogLevel = parsed.GetValue(verbose) ? LogLevel.Debug : LogLevel.Error,
                Signer = SignerOf(parsed.GetValue(signer), location.Chain.ChainId),
                HasSignerOption = parsed.GetValue(signer) is not null,
            }, parsed);
            if (parsed.GetValue(to) is { } block)
            {
                if (parsed.GetValue(first) is { } lowest) location.CheckHeight("--first", lowest);
                plan = plan with { Anchor = null, Source = SourceOf(parsed.GetValue(source), parsed.GetValue(sourceKind)) };
                return await SyncToTargetAsync(
                    location, plan, block, parsed.GetValue(first), parsed.GetValue(json), cancellationToken);
            }

            if (plan.Anchor is null && plan.Signer is null)
            {
                throw new UsageException(
                    "Cannot verify blocks without a trusted block or signer. Specify --anchor NUMBER:HASH or --signer ADDRESS.");
            }

            location.CheckHeight("--first", plan.First);
            await using DataDirectory store = location.OpenWriter();
            using PeerIdentity identity = IdentityFile.LoadOrCreate(Path.Combine(location.Directory, IdentityFile.DefaultName));
            using ProgressLine progress = new();
            SyncOutcome outcome = await new SyncSession(location.Chain, store, identity, plan)
                .RunAsync(progress.Show, cancellationToken);
            progress.Clear();
            SyncPrinter.Print(location.Chain, plan, outcome, parsed.GetValue(json));
            return outcome.ExitCode;
        });
        return command;
    }

    /// <summary>Syncs to a target block using an in-process silo.</summary>
    private static async Task<int> SyncToTargetAsync(
        ChainLocation location, SyncPlan plan, string to, ulong? first, bool json, CancellationToken cancellationToken)
    {
        bool isHash = Hash32.TryParse(to, out _);
        HeadTag? head = HeightParser.ParseTag(to);
        if (!isHash && head is null)
            throw new UsageException($"--to '{to}' is not a block hash (0x and 64 hex digits), or {HeightParser.TagFormats}.");
        if (!isHash && plan.Source is null && (head != HeadTag.Unsafe || plan.Signer is null))
        {
            throw new UsageException(
                $"No source for the {to} head. Specify --source URL or a block hash; for unsafe, --signer ADDRESS also works.");
        }

        await using DataDirectory store = location.OpenWriter();
        using PeerIdentity identity = IdentityFile.LoadOrCreate(Path.Combine(location.Directory, IdentityFile.DefaultName));
        using ProgressLine progress = new();
        TargetReport target = await new SyncSession(location.Chain, store, identity, plan).SyncToTargetAsync(
            to, first, progress.Show, cancellationToken);
        progress.Clear();
        return TargetPrinter.Print(JsonMapper.Target(location.Chain.ChainId, target), json);
    }

    /// <summary>Validates the combination of values and builds the sync plan.</summary>
    public static SyncPlan MakePlan(
        ulong first, ulong? highest, BlockId? trusted, IReadOnlyList<NamedPeer> peers, double? peerRate, double timeout)
    {
        ulong last = highest ?? trusted?.Number ?? RangePost.ToHead;
        if (trusted is { } anchor) CheckAnchor(last, anchor);
        if (first > last) throw new UsageException($"--first {first} is above --last {last}.");
        if (last >= long.MaxValue && last != RangePost.ToHead)
            throw new UsageException($"--last {last} is too large for a block number.");
        if (peerRate is not (null or (> 0 and <= 1e9)))
            throw new UsageException($"--peer-rate {peerRate} must be above 0 and at most 1000000000.");
        if (timeout is not (>= 0 and <= 1e8))
            throw new UsageException($"--timeout {timeout} must be from 0 to 100000000 seconds.");
        return new SyncPlan
        {
            First = first,
            Last = last,
            Anchor = trusted,
            Addresses = peers,
            Timeout = timeout > 0 ? TimeSpan.FromSeconds(timeout) : null,
            Peers = RateSettings.PeerOptions(peerRate),
        };
    }

    private static void CheckAnchor(ulong last, BlockId anchor)
    {
        if (anchor.Number < last)
        {
            throw new UsageException(
                $"--anchor {anchor.Number} is below --last {last}: an anchor cannot verify the blocks above it.");
        }

        if (anchor.Number - last > RangeTarget.AnchorDistanceMax)
        {
            throw new UsageException(
                $"--anchor {anchor.Number} is more than {RangeTarget.AnchorDistanceMax} blocks above --last {last}: "
                + "raise --last or use a closer anchor.");
        }
    }

    private static SourceEndpoint? SourceOf(string? url, string? kind)
    {
        if (url is null) return null;
        return new SourceEndpoint(
            RpcEndpointConfigParser.Url(url), kind is null ? null : SourceConfigParser.KindOf(kind, "--source-kind "), []);
    }

    private static Address? SignerOf(string? text, ulong chainId)
    {
        if (text is null) return Networks.SignerOf(chainId);
        return Address.TryParse(text, out Address address)
            ? address
            : throw new UsageException($"Invalid --signer '{text}'. Expected an address: 0x and 40 hex digits.");
    }
}
