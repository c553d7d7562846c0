using System.Globalization;
using OpSync.Cli.Nodes;
using OpSync.Cli.Output;
using OpSync.Cli.States;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Storing;
using OpSync.Gateway.Json;

namespace OpSync.Cli.Status;

/// <summary>Renders a one-screen summary of a service: the replicas' health checks, nodes, chains, and its health.</summary>
/// <param name="isCompact">True to shorten each problem to one line.</param>
internal sealed class StatusView(
    StatusLayout layout, (IReadOnlyList<RangeReport>? Newest, int Open) ranges, bool isCompact = false)
{
    /// <summary>Suggest a retention policy if the disk will be full in fewer days than this.</summary>
    private const int LowDiskDays = 90;

    /// <summary>A table and the list of problems each start with a blank line and a heading.</summary>
    private const int HeaderLines = 2;

    /// <summary>With more chains than this, problems come first, and healthy chains and nodes are only counted.</summary>
    private const int ListedChainsMax = 10;

    private readonly List<string> _lines = [];

    /// <param name="rollout">The latest rolling restart; null if unknown.</param>
    /// <param name="ranges">The newest open ranges; null if unknown.</param>
    public static IReadOnlyList<string> Draw(
        StatusJson status, IReadOnlyList<NodeReport> nodes, StatusLayout layout, RollingRestartReport? rollout = null,
        IReadOnlyList<RangeReport>? ranges = null) =>
        new StatusView(layout, (ranges, status.Chains.Sum(static c => c.OpenRanges))).Render(status, nodes, rollout);

    private string[] Render(StatusJson status, IReadOnlyList<NodeReport> nodes, RollingRestartReport? rollout)
    {
        Incident[] problems = status.Verdict?.Troubles ?? [];
        foreach ((string text, Tone tone) in ServingSummary.Describe(nodes, id => NameOfChain(id, status))) Add(text, tone);
        Add($"OpSync {status.Version}, up for {DisplayFormat.Duration(Math.Floor(status.UptimeSeconds))}", Tone.Quiet);
        AddRollout(rollout);
        ScreenSection title = EndSection();
        if (status.Chains.Length > ListedChainsMax && !layout.IsWide) return RenderMany(title, status, nodes, rollout);

        NodeReport[] sorted = [.. NodeColumns.Sort(nodes, problems).OrderBy(IsHealthy)];
        int healthy = sorted.Count(IsHealthy);
        if (sorted.Length > 0) AddTable(sorted, ColumnsOfNodes(sorted, status, ProblemOf, rollout, sorted));
        ScreenSection nodeTable = EndSection(
            folded => $"... {folded} more nodes, {(folded <= healthy ? "all" : $"{healthy} of them")} healthy");
        AddNotes(sorted, problems);
        ScreenSection nodeNotes = EndSection();

        AddTable(status.Chains, Columns(c => Array.Find(problems, t => t.ChainId == c.ChainId && t.Node is null)));
        ScreenSection chainTable = EndSection();
        AddDetails(status, nodes, problems);
        ScreenSection details = EndSection();

        if (status.Verdict is { } verdict) AddProblems(verdict, status);
        else Add("The health status is unavailable.", Tone.Warn);
        ScreenSection health = EndSection();
        if (status.Verdict is { Ok: true } ok) Add(ok.Text, ok.State == HealthState.Well ? Tone.Good : Tone.Busy);

        ScreenSection[] sections = [title, nodeTable, nodeNotes, chainTable, details, health, EndSection()];
        if (layout.Height is { } available)
        {
            // Fold the least important lines first. Failing nodes and problems each keep a share of the screen.
            (ScreenSection Section, int Kept)[] steps =
            [
                (nodeTable, HeaderLines + sorted.Length - healthy), (nodeNotes, 0), (details, 0), (health, available / 2),
                (nodeTable, available / 3), (chainTable, HeaderLines + 1), (health, HeaderLines), (nodeTable, HeaderLines),
            ];
            foreach ((ScreenSection section, int kept) in steps)
                section.Fold(sections.Sum(static s => s.Height) - available, kept);
        }

        if (health.IsFolded && !isCompact)
            return new StatusView(layout, ranges, isCompact: true).Render(status, nodes, rollout);
        return [.. sections.SelectMany(static s => s.Lines)];

        Incident? ProblemOf(NodeReport node) => Array.Find(problems, t => t.Node == node.Name);

        bool IsHealthy(NodeReport node) => IsNodeHealthy(node, ProblemOf(node), rollout);
    }

    private string[] RenderMany(
        ScreenSection title, StatusJson status, IReadOnlyList<NodeReport> nodes, RollingRestartReport? rollout)
    {
        Incident[] problems = status.Verdict?.Troubles ?? [];
        if (status.Verdict is { } verdict) AddProblems(verdict, status);
        else Add("The health status is unavailable.", Tone.Warn);
        if (status.Verdict is { Ok: true } ok) Add(ok.Text, ok.State == HealthState.Well ? Tone.Good : Tone.Busy);
        ScreenSection health = EndSection();

        NodeReport[] failing = [.. NodeColumns.Sort(nodes, problems).Where(IsFailing)];
        if (failing.Length > 0) AddTable(failing, ColumnsOfNodes(failing, status, OfNode, rollout, nodes));
        ScreenSection nodeTable = EndSection();

        ChainJson[] chains =
        [
            .. status.Chains.Where(c => OfChain(c) is not null || c is not { Problem: null, State: "live" or "off" })
                .OrderByDescending(c => OfChain(c)?.Level),
        ];
        if (chains.Length > 0) AddTable(chains, Columns(OfChain));
        ScreenSection chainTable = EndSection();
        AddDetails(status with { Chains = [.. chains.Take(ListedChainsMax)] }, nodes, problems);
        ScreenSection details = EndSection();
        _lines.Add("");
        Add(
            $"Not listed, because they are healthy: {Plural.Of(status.Chains.Length - chains.Length, "chain")} and "
                + $"{Plural.Of(nodes.Count - failing.Length, "node")}. Use --chain or --wide to show them.",
            Tone.Quiet);

        ScreenSection[] sections = [title, health, nodeTable, chainTable, details, EndSection()];
        if (layout.Height is { } available)
        {
            (ScreenSection Section, int Kept)[] steps =
            [
                (details, 0), (nodeTable, available / 4), (chainTable, available / 4), (health, available / 3),
                (nodeTable, HeaderLines), (chainTable, HeaderLines), (health, HeaderLines),
            ];
            foreach ((ScreenSection section, int kept) in steps)
                section.Fold(sections.Sum(static s => s.Height) - available, kept);
        }

        if (health.IsFolded && !isCompact)
            return new StatusView(layout, ranges, isCompact: true).Render(status, nodes, rollout);
        return [.. sections.SelectMany(static s => s.Lines)];

        bool IsFailing(NodeReport node) => !IsNodeHealthy(node, OfNode(node), rollout) || ServingSummary.IsOutOfService(node);

        Incident? OfNode(NodeReport node) => Array.Find(problems, t => t.Node == node.Name);

        Incident? OfChain(ChainJson chain) => Array.Find(problems, t => t.ChainId == chain.ChainId && t.Node is null);
    }

    private static bool IsNodeHealthy(NodeReport node, Incident? problem, RollingRestartReport? rollout) =>
        NodeColumns.IsInSync(node) && problem is null && NodeColumns.RestartStageOf(node, rollout) is null;

    /// <summary>Returns the lines that were added since the previous section.</summary>
    private ScreenSection EndSection(Func<int, string>? summarize = null)
    {
        ScreenSection section = new([.. _lines], summarize ?? (static folded => $"... {folded} more lines in 'opsync status'"));
        _lines.Clear();
        return section;
    }

    private void AddRollout(RollingRestartReport? rollout)
    {
        if (rollout is null) return;
        if (rollout.Refusal is { } refusal) Add(refusal, Tone.Quiet);
        int done = rollout.Nodes.Count(static n => n.Stage == RollingRestartStage.Done);
        if (done == rollout.Nodes.Length) return;
        string progress = $"{done} of {rollout.Nodes.Length} nodes done. {rollout.Note}".TrimEnd();
        if (rollout.IsHeld) Add($"Rolling restart: {progress}", Tone.Busy);
        else Add($"Rolling restart stopped: {progress}", Tone.Warn);
    }

    private void AddDetails(StatusJson status, IReadOnlyList<NodeReport> nodes, Incident[] problems)
    {
        string[] reported = [.. problems.Select(static t => t.Text), status.Verdict?.Text ?? ""];
        foreach (ChainJson chain in status.Chains) AddNotes(chain, reported);
        foreach (ObservationReport observation in status.Verdict?.Observed ?? []) Add(observation.Text);
        if (status.Verdict?.Pair?.Note is { } drivers) Add(drivers);
        if (status.Verdict?.Pair is { Problem: null, Verdict: { } pairStatus } pair)
            Add($"Other instance of the HA pair ({pair.Address}): {pairStatus}");
        AddRanges(status);
        if (status.Verdict?.Silos is not [_, ..] silos) return;
        AddTable(silos, ClusterColumns.OfSilos(nodes));
        if (status.Verdict.Gateways is { } gateways) AddTable(gateways, ClusterColumns.OfGateways);
        else Add("The gateways and their streams are unknown.", Tone.Quiet);
        if (status.Verdict.OtherGatewaysUnknown) Add("Any other gateways are listed once they have reported.", Tone.Quiet);
    }

    private void AddRanges(StatusJson status)
    {
        bool isCluster = status.Verdict?.Silos is not null;
        (string Text, int Indent)[] lines = [.. RangeSummary.Describe(ranges.Newest, ranges.Open, isCluster, layout.IsWide)];
        if (lines.Length > 0) _lines.Add("");
        foreach ((string text, int indent) in lines) Add(text, indent: indent);
    }

    /// <summary>Returns the columns of <c>opsync nodes</c>, with the serving status and, if needed, the chain's name.</summary>
    private List<TableColumn<NodeReport>> ColumnsOfNodes(
        NodeReport[] nodes, StatusJson status, Func<NodeReport, Incident?> problemOf, RollingRestartReport? rollout,
        IReadOnlyList<NodeReport> fleet)
    {
        const int afterState = 2;
        List<TableColumn<NodeReport>> columns = [.. NodeColumns.Of(nodes, problemOf, rollout)];
        columns.Insert(afterState, new("serves", n => ServingSummary.CellOf(n, fleet), 1));
        if (status.Chains.Length > 1 && !layout.IsWide) columns.Add(new("chain", n => NameOfChain(n.ChainId, status), 4));
        return columns;
    }

    private static IReadOnlyList<TableColumn<ChainJson>> Columns(Func<ChainJson, Incident?> problemOf) =>
    [
        new("chain", static c => c.Name),
        new("state", c => StateOf(c, problemOf(c)), 1) { Tone = c => AnsiColors.ToneOf(problemOf(c), ToneOf(c)) },
        new("lag", static c => c.Lag is { } lag ? DisplayFormat.Duration(lag) : "-", 2),
        new("highest", static c => Height(c.Stored)),
        new("safe", static c => Height(c.Safe), 3),
        new("finalized", static c => Height(c.Finalized), 3),
        new("peers", PeersOf, 4),
        new("missing", static c => c.From is null ? "-" : $"{c.Missing}") { IsDetail = true },
        new("open ranges", static c => $"{c.OpenRanges}") { IsDetail = true },
        new("streams", static c => c.OpenStreams is { } open ? $"{open}" : RangeFacts.Unknown) { IsDetail = true },
        new("blocks", static c => $"{c.Blocks}") { IsDetail = true },
        new("unsafe", static c => c.Unsafe?.Number.ToString(CultureInfo.InvariantCulture) ?? "-") { IsDetail = true },
        new("id", static c => $"{c.ChainId}") { IsDetail = true },
    ];

    private void AddTable<T>(IReadOnlyList<T> rows, IReadOnlyList<TableColumn<T>> columns)
    {
        TableColumn<T>[] shown = [.. columns.Where(c => layout.IsWide || !c.IsDetail)];
        _lines.Add("");
        _lines.AddRange(TextTable.Format(rows, shown, layout.IsWide ? null : layout.Width, layout.IsColored).Lines);
    }

    /// <summary>Adds node notes that the health status does not cover, grouping identical ones.</summary>
    private void AddNotes(IReadOnlyList<NodeReport> nodes, Incident[] problems)
    {
        IEnumerable<NodeReport> unreported = nodes.Where(n => n.Note is not null && !problems.Any(t => t.Node == n.Name));
        foreach (IGrouping<string, NodeReport> same in unreported.GroupBy(static n => DisplayFormat.WithoutDigits(n.Note!)))
        {
            Add($"{Incidents.FormatNames(same.Select(static n => n.Name))}: {same.First().Note}");
        }
    }

    /// <summary>Adds chain details that are in neither the table nor the health status.</summary>
    private void AddNotes(ChainJson chain, string[] reported)
    {
        foreach (string note in new[] { chain.Problem ?? chain.Note, chain.FinalityWait }.OfType<string>())
        {
            string bare = DisplayFormat.WithoutDigits(note);
            bool isReported = reported.Any(t => DisplayFormat.WithoutDigits(t).Contains(bare, StringComparison.Ordinal));
            if (!isReported) Add($"{chain.Name}: {note}");
        }

        if (chain.Store is { } store && (store.Bytes > 0 || store.Problem is not null)) Add($"{chain.Name}: {Describe(store)}");
        if (chain.Sources is { Length: > 1 } sources)
        {
            string[] good = [.. sources.Where(static s => s.Problem is null).Select(static s => s.Host)];
            string which = good.Length > 0 ? $": {string.Join(", ", good)}" : "";
            Add($"{chain.Name}: {good.Length} of {sources.Length} trusted sources are in the quorum{which}.");
        }

        if (chain.OpenStreams is > 0 and int streams && !layout.IsWide)
            Add($"{chain.Name}: {Plural.Of(streams, "open stream")}.");
        AddEvidence(chain);
        if (chain is { Safe: { } safe, LocalSafe: { } derived } && derived.Number > safe.Number)
            Add($"{chain.Name}: L1 has blocks up to {derived.Number}; those above {safe.Number} wait for other chains.");
        if (chain.StateSync is { } state) Add($"{chain.Name}: {StatePrinter.Describe(state)}");
    }

    /// <summary>Adds each source's evidence of finality, unless all of them can only be used by inference.</summary>
    private void AddEvidence(ChainJson chain)
    {
        SourceJson[] sources = Array.FindAll(chain.Sources ?? [], static s => s.Evidence is not null);
        if (!sources.Any(static s => s.Evidence == SourceJson.ProofEvidence || s.LacksSafeHeadDatabase)) return;
        IEnumerable<string> each = sources.Select(
            static s => $"{s.Evidence} from {s.Host}" + (s.LacksSafeHeadDatabase ? " (no --safedb.path)" : ""));
        Add($"{chain.Name}: finality by {string.Join(", ", each)}.");
    }

    /// <summary>Adds the problems, most severe first. If the service is healthy, notices precede the summary line.</summary>
    private void AddProblems(HealthSummary health, StatusJson status)
    {
        _lines.Add("");
        if (!health.Ok) Add(health.Text, Tone.Bad);
        foreach (IReadOnlyList<Incident> group in Incidents.GroupByCause(health.Troubles))
        {
            Incident problem = group[0];
            string since = DisplayFormat.Duration((status.Now - problem.Began).TotalSeconds);
            string label = !health.Ok && problem.Level == Severity.Notice ? "Notice: " : "";   // the heading does not count it
            string text = label + NameOf(group, status) + problem.Text;
            string advised = $"{text} {problem.Advice}".TrimEnd();
            string full = $"{advised} ({problem.Code}, for {since})";
            Add(isCompact ? ToOneLine(text, problem.Code) : full, AnsiColors.ToneOf(problem.Level), indent: 2);
        }

        if (isCompact) Add("Run 'opsync status' for details and advice.", Tone.Quiet, indent: 2);
    }

    /// <summary>Shortens a problem's text, so that it fits on one line with its incident code.</summary>
    private string ToOneLine(string text, string code)
    {
        const int margin = 8;   // the hanging indent and the ellipsis
        string suffix = $" ({code})";
        int available = Math.Max(margin, (layout.Width ?? int.MaxValue) - margin - suffix.Length);
        string[] lines = [.. Terminal.Wrap(Terminal.Clean(text), available)];
        return (lines.Length > 1 ? $"{lines[0]} ..." : text) + suffix;
    }

    /// <summary>Returns the prefix that identifies the nodes or chain affected by a group of problems.</summary>
    private static string NameOf(IReadOnlyList<Incident> group, StatusJson status)
    {
        if (Incidents.FormatNodes(group) is { } nodes) return $"{nodes}: ";
        if (status.Chains.Length <= 1) return "";
        return Incidents.FormatChains(group, id => NameOfChain(id, status)) is { } chains ? $"{chains}: " : "";
    }

    /// <param name="id">0 for a node whose status is unavailable.</param>
    private static string NameOfChain(ulong id, StatusJson status) =>
        Array.Find(status.Chains, c => c.ChainId == id)?.Name ?? (id == 0 ? "unknown chain" : $"chain {id}");

    private void Add(string text, Tone tone = Tone.Plain, int indent = 0)
    {
        string margin = new(' ', indent);
        string next = margin + (indent > 0 ? "  " : "");
        text = Terminal.Clean(text);
        IEnumerable<string> lines =
            layout.Width is { } available ? Terminal.Wrap(text, Math.Max(20, available - next.Length)) : [text];
        foreach ((int i, string line) in lines.Index())
            _lines.Add((i == 0 ? margin : next) + (layout.IsColored ? AnsiColors.Text(line, tone) : line));
    }

    private static string Describe(StoreReport store)
    {
        string stored = $"{DisplayFormat.Bytes(store.Bytes)} stored";
        if (store.Problem is { } problem) return $"{stored}. {problem}";
        if (store.DaysLeft is not { } days) return stored;
        string bound = days < LowDiskDays ? ". Use --keep to limit retention" : "";
        return string.Create(
            CultureInfo.InvariantCulture, $"{stored}; the disk lasts {Math.Floor(days)} days at the current growth rate{bound}");
    }

    private static string PeersOf(ChainJson chain) =>
        $"{chain.UsablePeers} of {chain.Peers}" + (chain.GossipOnlyPeers > 0 ? $", {chain.GossipOnlyPeers} gossip only" : "");

    private static string StateOf(ChainJson chain, Incident? problem) =>
        problem?.Code == "chainSilent" ? "stalled"
        : chain.State switch { null => "-", "off" => "not followed", var state => DisplayFormat.Humanize(state) };

    private static Tone ToneOf(ChainJson chain) => chain.State switch
    {
        "live" => Tone.Good,
        "behind" or "waiting" or "caughtUp" => Tone.Busy,
        _ => Tone.Plain,
    };

    private static string Height(BlockId? block) => block?.Number.ToString(CultureInfo.InvariantCulture) ?? "-";
}
