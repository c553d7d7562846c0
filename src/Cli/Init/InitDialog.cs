using OpSync.Cli.Config;
using OpSync.Cli.Diagnostics;
using OpSync.Cli.Output;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.Storage;

namespace OpSync.Cli.Init;

/// <summary>Answers to the prompts of <c>opsync init</c> that were supplied on the command line.</summary>
internal sealed record InitAnswers
{
    public required IReadOnlyList<string> Urls { get; init; }

    /// <summary>True to add the nodes in observe mode.</summary>
    public bool Observes { get; init; }

    /// <summary>Files with secrets of Engine APIs.</summary>
    public IReadOnlyList<string> JwtSecrets { get; init; } = [];

    /// <summary>The trusted source, or <c>none</c>.</summary>
    public string? Source { get; init; }

    /// <summary>The value of <c>chains[].sourceKind</c> for every chain with a trusted source.</summary>
    public string? SourceKind { get; init; }

    /// <summary>The execution client to trust for the hashes of its chain's old blocks.</summary>
    public string? HistorySource { get; init; }

    /// <summary>Block signer address for a chain that is not a known network.</summary>
    public string? Signer { get; init; }

    /// <summary>L1 endpoint from which to read the signer address.</summary>
    public string? L1 { get; init; }

    /// <summary>Rollup file for a chain whose config no op-node supplies.</summary>
    public string? Rollup { get; init; }

    /// <summary>The block retention policy of every chain.</summary>
    public string? Keep { get; init; }
}

/// <summary>Probes the operator's nodes and prompts for anything that they do not report.</summary>
/// <param name="ask">Prompts the user; null in non-interactive mode.</param>
/// <param name="config">The configuration file, whose present values are the defaults. It need not exist.</param>
internal sealed class InitDialog(InitAnswers answers, NodeProber prober, Func<string, Task<string?>>? ask, string config)
{
    private const string NoSource = "none";

    /// <summary>Number of invalid answers after which an optional prompt is skipped.</summary>
    private const int AttemptsMax = 3;

    /// <summary>A custom chain counts as live if a node's head is at most this old.</summary>
    private static readonly TimeSpan LiveHeadAgeMax = TimeSpan.FromMinutes(10);

    private static readonly TimeSpan DriverRecheckDelay = TimeSpan.FromSeconds(2);

    private readonly List<SecretFile> _secrets = [.. answers.JwtSecrets.Select(ReadSecret)];

    /// <summary>Probes every node, prompting for JWT secrets where required.</summary>
    public async Task<IReadOnlyList<ProbedNode>> ProbeAsync(CancellationToken cancellationToken)
    {
        Uri[] urls = [.. answers.Urls.Select(ReadUrl).Distinct()];
        ProbedNode[] found = await Task.WhenAll(urls.Select(u => prober.ProbeAsync(u, _secrets, cancellationToken)));
        for (int i = 0; i < found.Length; i++)
        {
            found[i] = GatewayInspector.ExplainFailure(found[i]);
            while (found[i].RequiresSecret && ask is not null)
            {
                string refused = _secrets.Count > 0 ? "needs a different JWT secret" : "needs a JWT secret";
                string? path = await ask($"{found[i].DisplayUrl} {refused}. Enter its file (empty to skip this node):");
                if (string.IsNullOrEmpty(path)) break;
                try
                {
                    _secrets.Add(ReadSecret(path));
                }
                catch (UsageException e)
                {
                    Terminal.WriteError(e.Message);
                    continue;
                }

                found[i] = await prober.ProbeAsync(urls[i], _secrets, cancellationToken);
            }
        }

        // In non-interactive mode, fail instead of omitting a node.
        if (ask is null && found.FirstOrDefault(static n => n.RequiresSecret) is { } closed)
        {
            throw new UsageException(_secrets.Count == 0
                ? $"{closed.DisplayUrl} is an Engine API and needs a JWT secret: use --jwt-secret FILE. With --observe, the "
                    + "client's JSON-RPC port (usually 8545) is enough."
                : $"{closed.DisplayUrl} rejects all secrets specified with --jwt-secret.");
        }

        for (int i = 0; i < found.Length; i++) found[i] = await DetectProviderAsync(found[i], cancellationToken);
        found = await ExpandSupernodesAsync(found, cancellationToken);
        found = [.. found.Select(n => n.CompareWithSources(found))];
        ProbedNode[] marked = await Task.WhenAll(found.Select(n => MarkDriverlessAsync(n, found, cancellationToken)));
        return await DuplicateNodeDetector.MarkAsync(marked, cancellationToken);
    }

    /// <summary>
    /// Some RPC providers forward an op-node's methods. As an op-node, a provider would become a trusted source and could supply
    /// the chain's rules, so it counts as one only if --source names it. A provider may also forward to OpSync, so a gateway
    /// needs no --source only at its own route.
    /// </summary>
    private async Task<ProbedNode> DetectProviderAsync(ProbedNode node, CancellationToken cancellationToken)
    {
        bool isNamed = answers.Source is { } source and not NoSource && IsSourceAt(node, ReadUrl(source));
        if (node.Kind != ProbedNodeKind.OpNode) return node;
        if ((isNamed || GatewayUrl.IsRoute(node.Url)) && await prober.IsOpSyncAsync(node, cancellationToken))
            return await GatewayInspector.InspectAsync(node, cancellationToken);
        if (isNamed) return node;
        if (await prober.ProbeProviderAsync(node.Url, cancellationToken) is not { } provider) return node;
        if (provider.Fault is not null) return provider;
        Terminal.WriteError(
            $"{node.DisplayUrl} serves the methods of an op-node and of an execution client, as an RPC provider does, "
            + "so it is not trusted by default. To trust it, name it with --source.");
        return provider;
    }

    /// <summary>
    /// Replaces the root URL of each op-supernode with the URLs of its chains: those of the other nodes, or else all of them.
    /// </summary>
    private async Task<ProbedNode[]> ExpandSupernodesAsync(ProbedNode[] nodes, CancellationToken cancellationToken)
    {
        List<ProbedNode> expanded = [];
        foreach (ProbedNode node in nodes)
        {
            if (node.SupernodeChains.Count == 0) expanded.Add(node);
            ulong[] used = [.. node.SupernodeChains.Where(id => nodes.Any(n => n.ChainId == id))];
            foreach (ulong id in node.SupernodeChains)
            {
                if (used.Length == 0 || used.Contains(id))
                {
                    ProbedNode chain = await prober.ProbeAsync(ChainUrl(node.Url, id), [], cancellationToken);
                    expanded.Add(chain with { IsSupernode = true });
                }
                else
                {
                    Terminal.WriteError($"Skipped chain {id} of the op-supernode {node.DisplayUrl}: no listed node is on it.");
                }
            }
        }

        return [.. expanded];
    }

    private static Uri ChainUrl(Uri supernode, ulong chainId) =>
        new($"{supernode.GetLeftPart(UriPartial.Path).TrimEnd('/')}/{chainId}{supernode.Query}");

    /// <summary>An op-node that was not listed may be catching the client up, so an old head is polled a second time.</summary>
    private async Task<ProbedNode> MarkDriverlessAsync(ProbedNode node, ProbedNode[] all, CancellationToken cancellationToken)
    {
        if (node is not { Kind: ProbedNodeKind.Engine, Fault: null, HasOnlyBatchedBlocks: false, Head: { } head }
            || TimeProvider.System.GetUtcNow() - head.Time <= NodeChecks.AgeMax
            || all.Any(n => n is { Kind: ProbedNodeKind.OpNode, IsGateway: false } && n.Url.IdnHost == node.Url.IdnHost))
        {
            return node;
        }

        await Task.Delay(DriverRecheckDelay, cancellationToken);
        return node with { HasNoDriver = (await prober.ProbeAsync(node.Url, _secrets, cancellationToken)).Head == head };
    }

    /// <summary>Returns the chains of the usable nodes, each with its rules, trusted sources and signer.</summary>
    public async Task<IReadOnlyList<InitChain>> ChooseAsync(IReadOnlyList<ProbedNode> nodes, CancellationToken cancellationToken)
    {
        ProbedNode? history = await ProbeHistorySourceAsync(nodes, cancellationToken);
        List<InitChain> chains = [];
        foreach (IGrouping<ulong, ProbedNode> group in nodes.GroupBy(static n => n.ChainId))
        {
            InitChain chain = await NameAsync(group.Key, [.. group]);
            chain = chain with { Sources = await ChooseSourcesAsync(chain, [.. group]) };
            (string? signer, string? l1) = IsForKnown(chain, nodes) || Networks.SignerOf(chain.Id) is null
                ? await ChooseSignerAsync(chain, chain.Network is not null || group.Any(static n => n.SystemConfig is not null))
                : (null, await AskForL1Async(chain));
            DateTimeOffset recent = TimeProvider.System.GetUtcNow() - LiveHeadAgeMax;
            chain = chain with
            {
                SourceKind = answers.SourceKind ?? await AskForSourceKindAsync(chain),
                IsObserved = answers.Observes,
                Signer = signer,
                L1 = l1,
                IsLive = chain.Network is not null || group.Any(n => n.Head?.Time >= recent),
                SourceRpc = await AskForSourceRpcAsync(chain, [.. group], cancellationToken),
                Keep = answers.Keep ?? await AskForKeepAsync(chain),
            };
            Uri? historySource = history?.ChainId == chain.Id ? history.Url : InferHistorySource(chain, group);
            chains.Add(chain with { HistorySource = historySource });
        }

        if (answers.Source is { } source and not NoSource && !chains.Exists(static c => c.Sources.Count > 0))
            throw new UsageException($"--source '{HidePath(source)}' is not one of the usable nodes.");
        return chains;
    }

    /// <summary>Probes the client that --history-source names. Returns null without that flag.</summary>
    private async Task<ProbedNode?> ProbeHistorySourceAsync(IReadOnlyList<ProbedNode> nodes, CancellationToken cancellationToken)
    {
        if (answers.HistorySource is not { } named) return null;
        ProbedNode found = await prober.ProbeAsync(ReadUrl(named), [], cancellationToken);
        if (found.Kind == ProbedNodeKind.Execution && nodes.Any(n => n.ChainId == found.ChainId)) return found;
        throw new UsageException($"Invalid --history-source {found.DisplayUrl}. "
            + (found.Fault ?? "Expected the JSON-RPC URL of an execution client on the chain of the listed nodes."));
    }

    /// <summary>
    /// Returns a client on a trusted source's host. Any other URL may be that of an RPC provider, and a history source decides
    /// which old blocks are canonical.
    /// </summary>
    private Uri? InferHistorySource(InitChain chain, IEnumerable<ProbedNode> nodes)
    {
        if (answers.Source is null && ExistingConfig.ChainSetting(config, chain.Id, "historySource") is not null) return null;

        // An execution client as a source supplies all hashes itself. One with only batched blocks is usually a proxy for a pool.
        // A gateway has no client of its own.
        if (chain.Sources.Any(static s => s.Kind != ProbedNodeKind.OpNode || s.HasOnlyBatchedBlocks || s.IsGateway)) return null;
        return nodes.Where(static n => n is { Kind: ProbedNodeKind.Execution, IsProvider: false })
            .Select(static n => (Uri?)n.Url).Prepend(chain.SourceRpc)
            .FirstOrDefault(url => chain.Sources.Any(source => source.Url.IdnHost == url?.IdnHost));
    }

    private async Task<InitChain> NameAsync(ulong id, ProbedNode[] nodes)
    {
        string unnamed = $"chain-{id}";
        if (Array.Find(nodes, static n => n.Rollup is not null) is { Chain: { } chain, Rollup: { } rollup })
        {
            string? network = ValueParser.NetworkOf(ChainIdentity.Of(chain));
            if (network is null) return new InitChain(id, null, unnamed, rollup);

            // The node may have a hardfork that was scheduled after this version was built.
            ChainSpec known = ValueParser.Chain(network, null);
            bool isNewer = Enumerable.Range(0, ForkSchedule.Count).Select(static f => (Fork)f)
                .Any(f => known.Forks[f] is null && chain.Forks[f] is not null);
            return new InitChain(id, network, network.Replace('_', '-'), isNewer ? rollup : null);
        }

        if (answers.Rollup is null && ValueParser.NetworkOf(id) is { } name)
            return new InitChain(id, name, name.Replace('_', '-'), null);
        string? file = answers.Rollup ?? (ask is null ? null
            : await ask($"Chain {id} is not a known network, and no op-node provides its rollup config. Enter its rollup.json:"));
        if (string.IsNullOrEmpty(file))
            throw new UsageException($"Chain {id} is not a known network. Add the URL of its op-node, or use --rollup FILE.");
        RollupFile read = RollupFile.Read(file);
        return read.Chain.ChainId == id
            ? new InitChain(id, null, unnamed, read.Json.ToArray())
            : throw new UsageException($"'{file}' is for chain {read.Chain.ChainId}, but the nodes are on chain {id}.");
    }

    /// <summary>
    /// Selects the trusted sources. All of the operator's op-nodes are used, since one may be down or wrong. Without op-nodes,
    /// the operator selects an execution client.
    /// </summary>
    private async Task<IReadOnlyList<ProbedNode>> ChooseSourcesAsync(InitChain chain, ProbedNode[] nodes)
    {
        ProbedNode[] own = [.. nodes.Where(static n => n.Kind == ProbedNodeKind.OpNode)];
        ProbedNode[] candidates = own.Length > 0 ? own : [.. nodes.Where(static n => n.Kind == ProbedNodeKind.Execution)];
        if (answers.Source == NoSource || candidates.Length == 0) return [];
        if (answers.Source is { } named) return [.. nodes.Where(n => IsSourceAt(n, ReadUrl(named)))];
        if (own.Length > 0) return own;
        if (ask is null)
        {
            throw new UsageException(
                $"Specify the trusted source of safe and finalized heads for {chain.Name}: --source URL, or --source {NoSource}. "
                + $"Candidates: {string.Join(", ", candidates.Select(static n => n.DisplayUrl))}.");
        }

        for (int i = 0; i < candidates.Length; i++)
            Terminal.WriteError($"  {i + 1}  {candidates[i].DisplayUrl}  {candidates[i].Software}");
        while (true)
        {
            string? answer = await ask(
                $"Select the trusted source of safe and finalized heads for {chain.Name} (a number, or empty for none):");
            if (string.IsNullOrEmpty(answer)) return [];
            if (int.TryParse(answer, out int number) && number >= 1 && number <= candidates.Length)
                return [candidates[number - 1]];
        }
    }

    /// <summary>
    /// True if --signer or --l1 applies to a chain with a built-in signer, whose key may have been rotated. --signer applies only
    /// if there is a single chain, and --l1 primarily to chains without a built-in signer.
    /// </summary>
    private bool IsForKnown(InitChain chain, IReadOnlyList<ProbedNode> nodes) => answers.Signer is not null
        ? nodes.All(n => n.ChainId == chain.Id)
        : answers.L1 is not null && nodes.All(static n => Networks.SignerOf(n.ChainId) is not null);

    /// <summary>
    /// Selects the signer of a chain's new blocks. Without one, only the trusted sources confirm new blocks, and all nodes stall
    /// if those fail.
    /// </summary>
    /// <param name="isOnL1">True if the signer's location on L1 is known.</param>
    private async Task<(string? Signer, string? L1)> ChooseSignerAsync(InitChain chain, bool isOnL1)
    {
        if ((answers.Signer ?? answers.L1) is { } given) return Read(given);
        (string? Signer, string? L1) present =
            (ExistingConfig.ChainSetting(config, chain.Id, "signer"), ExistingConfig.ChainSetting(config, chain.Id, "l1"));
        while (ask is not null)
        {
            string l1 = isOnL1 ? ", or an L1 URL to read it from" : "";
            string fallback = present switch
            {
                { Signer: { } signer } => $"keep {signer}",
                { L1: not null } => "keep the configured L1 endpoint",
                _ when chain.Sources is [var first, ..] => $"rely on {first.DisplayUrl} alone",
                _ => "skip",
            };
            string? answer = await ask($"Enter the address that signs new blocks of {chain.Name}{l1} (empty to {fallback}):");
            if (string.IsNullOrEmpty(answer)) break;
            try
            {
                return Read(answer);
            }
            catch (UsageException e)
            {
                Terminal.WriteError(e.Message);
            }
        }

        return present;

        (string?, string?) Read(string text)
        {
            if (Address.TryParse(text, out _)) return (text, null);
            if (isOnL1 && text.Contains("://", StringComparison.Ordinal)) return (null, ReadUrl(text).OriginalString);
            throw new UsageException(
                isOnL1 ? $"'{text}' is neither an address (0x and 40 hex digits) nor a URL."
                    : $"'{text}' is not an address. Expected 0x and 40 hex digits.");
        }
    }

    /// <summary>Asks whether the sources are op-supernodes, because no call detects one behind a proxy.</summary>
    private async Task<string?> AskForSourceKindAsync(InitChain chain)
    {
        string[] unknown = [.. chain.Sources.Where(static s => !s.IsSupernode).Select(static s => s.DisplayUrl)];
        if (ask is null || unknown.Length == 0 || !SetupAdvice.MayHaveInterop(chain.Spec)) return null;
        if (ExistingConfig.ChainSetting(config, chain.Id, "sourceKind") is not null) return null;
        string subject = unknown is [var only] ? only : $"each of {string.Join(", ", unknown)}";
        string? answer = await ask($"Is {subject} a proxy for op-supernodes, or a node that follows one? [y/N]");
        return Prompt.IsYes(answer) ? "supernode" : null;
    }

    /// <summary>Prompts for the L1 endpoint of a known chain, whose built-in signer can be replaced at any time.</summary>
    private async Task<string?> AskForL1Async(InitChain chain)
    {
        string fallback = ExistingConfig.ChainSetting(config, chain.Id, "l1") is null ? "skip" : "keep the configured one";
        return await AskOptionalAsync(
            $"URL of an L1 endpoint, so that OpSync follows changes of the block signer of {chain.Name} (Enter to {fallback}):",
            static answer => Task.FromResult(ReadUrl(answer).OriginalString));
    }

    /// <summary>Prompts for an execution client that OpSync does not drive, if the chain has nodes but no endpoint.</summary>
    private async Task<Uri?> AskForSourceRpcAsync(InitChain chain, ProbedNode[] nodes, CancellationToken cancellationToken)
    {
        bool hasEndpoint = nodes.Any(static n => n is { Kind: ProbedNodeKind.Execution, HasOnlyBatchedBlocks: false })
            || nodes.Any(static n => n.IsGateway)
            || ExistingConfig.ChainSetting(config, chain.Id, "endpoints") is not null;
        if (hasEndpoint || !nodes.Any(static n => n.AcceptsPayloads)) return null;
        string question = chain.Sources.Any(static s => s.HasOnlyBatchedBlocks)
            ? $"The source has only batched blocks of {chain.Name}. Enter the URL of an RPC provider for newer ones "
                + "(empty to skip):"
            : $"Current op-nodes do not serve missed blocks of {chain.Name}. Enter the JSON-RPC URL of the trusted "
                + "source's execution client, usually port 8545 (empty to skip):";
        return await AskOptionalAsync(question, async answer =>
        {
            ProbedNode found = await prober.ProbeAsync(ReadUrl(answer), [], cancellationToken);
            return found.Kind == ProbedNodeKind.Execution && found.ChainId == chain.Id
                ? found.Url
                : throw new UsageException(found.Fault ?? $"{found.DisplayUrl} is not an execution RPC of chain {chain.Id}.");
        });
    }

    /// <summary>Prompts for the retention policy of a new file. An existing file may have blocks that must stay.</summary>
    private async Task<string?> AskForKeepAsync(InitChain chain)
    {
        if (ask is null || File.Exists(config)) return null;
        string question = $"Blocks of {chain.Name} need {DiskEstimate.Describe(chain.Spec, keep: null)}. "
            + "Enter how much to keep, such as 30d or 50GB (empty for all):";
        return await AskOptionalAsync(question, static answer => Task.FromResult(ReadKeep(answer)));
    }

    /// <summary>Prompts until <paramref name="read"/> accepts the answer. Returns null if the prompt is skipped.</summary>
    private async Task<T?> AskOptionalAsync<T>(string question, Func<string, Task<T>> read)
        where T : class
    {
        if (ask is null) return null;
        for (int attempt = 0; attempt < AttemptsMax; attempt++)
        {
            if (await ask(question) is not { Length: > 0 } answer) return null;
            try
            {
                return await read(answer);
            }
            catch (UsageException e)
            {
                Terminal.WriteError(e.Message);
            }
        }

        Terminal.WriteError($"Skipped after {AttemptsMax} invalid answers.");
        return null;
    }

    /// <summary>Returns the text if it is a valid <c>chains[].keep</c>.</summary>
    public static string ReadKeep(string text)
    {
        _ = FollowConfigParser.ParseKeep(text);
        return text;
    }

    private static bool IsSourceAt(ProbedNode node, Uri url) =>
        node.Kind != ProbedNodeKind.Engine && (node.Url == url || (node.IsSupernode && node.Url == ChainUrl(url, node.ChainId)));

    private static Uri ReadUrl(string text)
    {
        string withScheme = text.Contains("://", StringComparison.Ordinal) ? text : "http://" + text;
        return Uri.TryCreate(withScheme, UriKind.Absolute, out Uri? url)
            && url is { Scheme: "http" or "https" or "ws" or "wss", Host.Length: > 0 }
            ? url
            : throw new UsageException($"'{HidePath(text)}' is not a valid node URL. Example: http://10.0.0.7:9545.");
    }

    /// <summary>Returns a URL, which may be invalid, without its path, which may contain a token.</summary>
    private static string HidePath(string text)
    {
        int scheme = text.IndexOf("://", StringComparison.Ordinal);
        int path = text.IndexOf('/', scheme < 0 ? 0 : scheme + "://".Length);
        return path < 0 || path == text.Length - 1 ? text : $"{text[..path]}/...";
    }

    private static SecretFile ReadSecret(string file) => TextFile.TryReadSecret(file, out JwtSecret? secret, out string? error)
        ? new SecretFile(file, secret) : throw new UsageException($"The secret '{file}' {error}.");
}
