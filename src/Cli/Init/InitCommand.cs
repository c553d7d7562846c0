using System.CommandLine;
using OpSync.Cli.Arguments;
using OpSync.Cli.Config;
using OpSync.Cli.Diagnostics;
using OpSync.Cli.Output;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.Silo.Http;

namespace OpSync.Cli.Init;

/// <c>opsync init</c>: generates a configuration by probing the operator's nodes.
internal static class InitCommand
{
    public static Command Create()
    {
        Argument<string[]> urls = new("URL")
        {
            Description = "Your nodes: an op-node (port 9545) or op-supernode, its client's JSON-RPC (8545), Engine APIs (8551). "
                + "A cluster's gateway (/rpc/CHAIN/TOKEN) can replace the first two",
            Arity = ArgumentArity.ZeroOrMore,
        };
        Option<string[]> secrets = Flag.Of<string[]>(
            "--jwt-secret", "FILE", "File with the JWT secret of an Engine API; can be repeated");
        Option<string?> source = Flag.Of<string?>(
            "--source", "URL", "Node to trust for safe and finalized heads, or none (default: all op-nodes)");
        Option<string?> sourceKind = Flag.Of<string?>(
            "--source-kind", "KIND", "supernode if the source is a proxy for op-supernodes, or follows one (default: detected)");
        Option<string?> historySource = Flag.Of<string?>(
            "--history-source", "URL", "Execution client to trust for old blocks' hashes (default: one on the source's host)");
        Option<string?> signer = Flag.Of<string?>(
            "--signer", "ADDRESS", "Address that signs new blocks; built in for known networks");
        Option<string?> l1 = new("--l1") { Description = "L1 endpoint from which to read the signer", HelpName = "URL" };
        Option<string?> rollup = CommonOptions.Rollup();
        rollup.Description = "Rollup config file, needed if no op-node provides it";
        Option<string?> keep = Flag.Of<string?>(
            "--keep", "AMOUNT", "Block retention: blocks (100000), days (30d) or a size (50GB) (default: all)");
        Option<string?> dataDir = new("--data-dir") { Description = "Data directory (default: opsync-data)", HelpName = "DIR" };
        Option<string> config = new("--config")
        {
            Description = "File to write",
            HelpName = "FILE",
            DefaultValueFactory = _ => AmbientConfig.DefaultFile,
        };
        Option<bool> force = new("--force") { Description = "Replace existing files without confirmation" };
        Option<bool> observe = new("--observe")
        {
            Description = "Only observe the nodes: OpSync cannot change them, and needs only each client's JSON-RPC URL",
        };
        Command command = new("init", "Set up a service: probe your nodes, check connectivity and write opsync.json.")
        {
            urls, observe, secrets, source, sourceKind, historySource, signer, l1, rollup, keep, dataDir, config, force,
        };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            Func<string, Task<string?>>? ask = Prompt.CanAsk ? question => Prompt.AskAsync(question, cancellationToken) : null;
            string[] named = ValueParser.Items(parsed.GetValue(urls));
            if (named.Length == 0 && ask is not null)
            {
                string? answer = await ask("URLs of your nodes, such as http://10.0.0.7:9545:");
                named = answer?.Split([' ', ','], StringSplitOptions.RemoveEmptyEntries) ?? [];
            }

            if (named.Length == 0)
            {
                throw new UsageException(
                    "Specify your nodes: opsync init http://10.0.0.7:9545 http://10.0.0.7:8545 http://10.0.0.8:8551");
            }

            if (parsed.GetValue(sourceKind) is { } kind) _ = SourceConfigParser.KindOf(kind, "--source-kind ");
            InitAnswers answers = new()
            {
                Urls = named,
                Observes = parsed.GetValue(observe),
                JwtSecrets = ValueParser.Items(parsed.GetValue(secrets)),
                Source = parsed.GetValue(source),
                SourceKind = parsed.GetValue(sourceKind),
                HistorySource = parsed.GetValue(historySource),
                Signer = parsed.GetValue(signer),
                L1 = parsed.GetValue(l1),
                Rollup = parsed.GetValue(rollup),
                Keep = parsed.GetValue(keep) is { } amount ? InitDialog.ReadKeep(amount) : null,
            };
            string target = Path.GetFullPath(parsed.GetValue(config)!);
            return await RunAsync(answers, target, parsed.GetValue(dataDir), parsed.GetValue(force), ask, cancellationToken);
        });
        return command;
    }

    /// <param name="target">Full path of the configuration file.</param>
    /// <param name="ask">Prompts the user; null in non-interactive mode.</param>
    internal static async Task<int> RunAsync(
        InitAnswers answers, string target, string? dataDir, bool isForced, Func<string, Task<string?>>? ask,
        CancellationToken cancellationToken)
    {
        await ConfirmOverwriteAsync(target, isForced, ask);
        answers = await OfferObserveModeAsync(answers, target, ask);
        TimeProvider time = TimeProvider.System;
        using ClockSkewHandler clock = new(time, new OutboundHttpHandler(time));
        using JsonRpcClient rpc = new(time, null, clock);
        NodeProber prober = new(rpc, time, _ => answers.Observes);
        InitDialog dialog = new(answers, prober, ask, target);
        IReadOnlyList<ProbedNode> found = await dialog.ProbeAsync(cancellationToken);
        List<CheckResult> checks =
            [.. found.SelectMany(n => Evaluate(n, answers.Observes, time.GetUtcNow())), .. FindMissingEngines(found)];
        if (clock.Evaluate() is { NeedsAction: true } clockProblem) checks.Add(clockProblem);
        CheckPrinter.PrintTable(checks);
        ProbedNode[] usable = [.. found.Where(static n => n is { Fault: null, DuplicateOf: null })];
        if (usable.Length == 0) throw new CommandFailedException("None of these nodes can be used, so nothing was written.");
        if (ask is null && found.Any(static n => n.Fault is not null))
        {
            throw new CommandFailedException(
                "Not all of these nodes can be used, so nothing was written. Fix or omit the failing ones.");
        }

        RequirePrivateFile(target, usable);
        IReadOnlyList<InitChain> chains = await dialog.ChooseAsync(usable, cancellationToken);
        string directory = Path.GetDirectoryName(target)!;
        IEnumerable<string> peers = chains.SelectMany(
            c => InitConfigBuilder.FindOtherPeers(c, [.. usable.Where(n => n.ChainId == c.Id)]));
        string?[] reached = await Task.WhenAll(
            peers.Select(async p => await PeerReachability.TryAsync(p, cancellationToken) is null ? p : null));

        // With an existing file, the port may be in use by its own service.
        int p2pPort = File.Exists(target) ? LocalPorts.DefaultP2p : LocalPorts.FindP2p();
        (string json, IReadOnlyList<string> sentences) = InitConfigBuilder.Build(
            chains, usable, reached.OfType<string>().ToHashSet(), dataDir, directory, p2pPort);
        foreach (InitChain chain in chains.Where(static c => c.Rollup is not null))
        {
            string file = Path.Combine(directory, InitConfigBuilder.RollupName(chain, chains.Count));
            bool isSame = File.Exists(file)
                && (await File.ReadAllBytesAsync(file, cancellationToken)).AsSpan().SequenceEqual(chain.Rollup);
            if (!isSame) await ConfirmOverwriteAsync(file, isForced, ask);
            await WriteAsync(file, chain.Rollup!, cancellationToken);
        }

        string? kept = File.Exists(target)
            ? MergeExisting(target, ref json, dataDir is not null, answers.Source is not null)
            : null;
        await ExistingConfig.ReplaceAsync(target, json, cancellationToken);
        if (kept is not null) Terminal.WriteError(kept);
        await PrintResultAsync(target, chains, sentences, prober, cancellationToken);
        return ExitCode.Done;
    }

    /// <summary>An existing file keeps its permissions, because the service may run as another user.</summary>
    private static void RequirePrivateFile(string target, ProbedNode[] nodes)
    {
        bool hasToken = nodes.Any(static n => n.IsGateway && GatewayUrl.TokenOf(n.Url) is not null);
        if (!hasToken || OperatingSystem.IsWindows() || !File.Exists(target)) return;
        if (!File.GetUnixFileMode(target).HasFlag(UnixFileMode.OtherRead)) return;
        throw new CommandFailedException(
            $"Cannot write the gateway's token to '{target}', because all users can read that file. Run 'chmod o-r' on it, and "
            + "make sure that the service's user can still read it.");
    }

    /// <summary>Asks only on a first setup, and not if a JWT secret shows that the clients are to be driven.</summary>
    private static async Task<InitAnswers> OfferObserveModeAsync(
        InitAnswers answers, string target, Func<string, Task<string?>>? ask)
    {
        if (ask is null || answers.Observes || answers.JwtSecrets.Count > 0 || File.Exists(target)) return answers;
        string? answer = await ask("Start in observe mode, in which OpSync monitors your nodes but cannot change them? [y/N]");
        return answers with { Observes = Prompt.IsYes(answer) };
    }

    /// <summary>Names the nodes of an existing file whose mode is not the requested one.</summary>
    private static IEnumerable<string> DescribeKeptModes(ServiceConfig? written, bool observes)
    {
        if (written is null) return [];
        string? names = Incidents.FormatNames(
            written.Nodes.Concat(written.NodeGroups.Select(static g => KeyValuePair.Create(g.Name, g.Setup)))
                .Where(n => observes ? !n.Value.IsReadOnly : n.Value.Driver == NodeSetup.Observe).Select(static n => n.Key));
        if (names is null) return [];
        return observes
            ? [$"may still drive {names}, from the existing file. To observe all nodes, set \"observe\": true"]
            : [$"still only observes {names}, as the existing file specifies"];
    }

    /// <summary>Describes and checks the file as it was written, including the settings kept from an existing file.</summary>
    private static async Task PrintResultAsync(
        string target, IReadOnlyList<InitChain> chains, IReadOnlyList<string> sentences, NodeProber prober,
        CancellationToken cancellationToken)
    {
        ServiceConfig? written = ExistingConfig.ParseConfig(target);
        string name = InitConfigBuilder.Within(target, Environment.CurrentDirectory);
        Console.Out.WriteLine($"\nWrote {name}. With this configuration, OpSync");
        sentences =
        [
            .. sentences,
            .. DescribeKeptModes(written, chains.Any(static c => c.IsObserved)),
            .. written?.Chains.Select(DescribeHistorySource).OfType<string>() ?? [],
            .. written?.Chains.Select(DescribeRetention) ?? [],
        ];
        foreach (string sentence in sentences) Terminal.WriteOutput($"  - {sentence}.", indent: 4);

        IReadOnlyList<CheckResult> supply = written is null
            ? [CheckResult.Skipped("backfill", "the file has errors. 'opsync config check' lists them.")]
            : await ConfigCheckRunner.CheckBlockSupplyAsync(written, prober.Results, TimeProvider.System, cancellationToken);
        Console.Out.WriteLine();
        CheckPrinter.PrintTable([.. supply, .. FindMissingSupernodes(chains, target)]);

        string flag = name == AmbientConfig.DefaultFile ? "" : $" --config {name}";
        Console.Out.WriteLine(await ExistingConfig.DescribeReloadAsync(target, cancellationToken) is { } running
            ? $"\n{running}\nNext:  opsync status --watch" : $"\nNext:  opsync up --config {name}\nThen:  opsync status --watch");
        Console.Out.WriteLine($"If something is wrong:  opsync doctor{flag}");
    }

    /// <summary>Before Isthmus, an op-node supplies a block's hash only if its client has that block's state.</summary>
    private static string? DescribeHistorySource(ChainConfig chain)
    {
        string subject = $"for the hashes of old blocks of {chain.Name}";
        if (chain.Following.HistorySource is { } url)
            return $"trusts {url.Authority} {subject}. To trust another execution client, use --history-source URL";
        return chain.Following.Sources.Count > 0
            ? $"trusts only the source {subject}. To also trust an execution client, use --history-source URL"
            : null;
    }

    private static string DescribeRetention(ChainConfig chain)
    {
        string size = DiskEstimate.Describe(chain.Spec, chain.Keep);
        return chain.Keep is { } keep
            ? $"keeps the latest {keep} of the blocks of {chain.Name}: {size}"
            : $"keeps all blocks of {chain.Name}: {size}. To limit that, set chains[].keep, or use --keep 30d";
    }

    private static IEnumerable<CheckResult> FindMissingSupernodes(IReadOnlyList<InitChain> chains, string target) =>
        from chain in chains
        where SetupAdvice.MayHaveInterop(chain.Spec) && ExistingConfig.ChainSetting(target, chain.Id, "sourceKind") != "supernode"
        from source in chain.Sources
        where !source.IsSupernode
        select new CheckResult(source.DisplayUrl, null, "").NoSupernode(chain.Spec);

    private static IEnumerable<CheckResult> FindMissingEngines(IReadOnlyList<ProbedNode> nodes) => SetupAdvice.FindMissingEngines(
    [
        .. nodes.Where(static n => n is { AcceptsPayloads: true, IsSupernode: false, DuplicateOf: null }).Select(static n =>
            (n.DisplayUrl, n.ChainId, n.Url, n.Kind == ProbedNodeKind.OpNode ? NodeKind.OpNode : NodeKind.Engine)),
    ]);

    /// <summary>Merges unrelated settings of the existing configuration into the new one.</summary>
    /// <returns>A message describing what happened to the existing file.</returns>
    private static string MergeExisting(string target, ref string json, bool hasDataDir, bool hasSource)
    {
        string backup = Path.GetFileName(ExistingConfig.BackupOf(target));
        try
        {
            json = ExistingConfig.Merge(target, json, hasDataDir, hasSource);
            return $"Kept the other settings of the existing file, and saved it as {backup}.";
        }
        catch (System.Text.Json.JsonException)
        {
            return $"The existing file was not valid JSON, so none of its settings were kept. Saved it as {backup}.";
        }
    }

    /// <summary>Returns a node's status and suggestions for making better use of it.</summary>
    private static IEnumerable<CheckResult> Evaluate(ProbedNode node, bool isObserved, DateTimeOffset now)
    {
        if (node.DuplicateOf is { } first)
        {
            yield return new CheckResult(
                node.DisplayUrl, Severity.Notice, $"This is the same node as {first}, so it is added only once.",
                "If a proxy routes these names to different nodes, add this one with 'opsync nodes add'.");
            yield break;
        }

        string chain = node.ChainId == 0 ? "" : $" It is on {ValueParser.NetworkOf(node.ChainId) ?? $"chain {node.ChainId}"}.";
        CheckResult check = NodeChecks.Evaluate(node.DisplayUrl, node, later: null, chain: null, isDriven: false, now);
        yield return check with { Text = check.Text + (node.Fault is null ? chain : "") };
        if (node.SiloProblem is { } problem)
        {
            yield return new CheckResult(
                node.DisplayUrl, Severity.Notice, problem,
                "To receive blocks from a silo by gossip, ask the cluster's operator for its address, for chains[].peers.");
        }

        bool isOwnOpNode = node is { Kind: ProbedNodeKind.OpNode, IsSupernode: false, IsGateway: false, Fault: null };
        if (!isObserved && isOwnOpNode && !node.AcceptsPayloads)
        {
            yield return new CheckResult(
                node.DisplayUrl, Severity.Notice, "OpSync cannot send blocks to this op-node.",
                "To keep it at the tip, start it with --rpc.enable-admin.");
        }

        if (node.UnreachablePeer is { } closed)
        {
            yield return new CheckResult(
                node.DisplayUrl, Severity.Notice, $"Its P2P port is unreachable from here: {closed}.",
                "Open that port to receive blocks from the node.");
        }
    }

    private static async Task ConfirmOverwriteAsync(string file, bool isForced, Func<string, Task<string?>>? ask)
    {
        if (!Path.Exists(file) || isForced) return;
        if (ask is null)
            throw new UsageException($"'{file}' exists. Use --force to replace it, or --config FILE to write another file.");
        if (!Prompt.IsYes(await ask($"'{file}' exists. Replace it? [y/N]")))
            throw new CommandFailedException($"'{file}' was not changed.");
    }

    private static Task WriteAsync(string file, ReadOnlyMemory<byte> content, CancellationToken cancellationToken) =>
        NewFile.WriteAsync(file, isForced: true, (stream, ct) => stream.WriteAsync(content, ct).AsTask(), cancellationToken);
}
