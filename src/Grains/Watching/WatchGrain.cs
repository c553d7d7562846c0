using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Accounts;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Storing;
using OpSync.Contracts.Watching;
using OpSync.Grains.Storing;
using OpSync.Sync.Storing;

namespace OpSync.Grains.Watching;

/// <summary>Looks at every chain and every node, and has judges say what is not well.</summary>
[GrainType("watch")]
internal sealed class WatchGrain(
    [PersistentState("watch", GrainStorageNames.OpSync)] IPersistentState<StateBlob> state,
    IBlockStores stores, IIncidentOutlet outlet, TimeProvider time, ILogger<WatchGrain> log)
    : GrainWithDocument<WatchDocument>(state, new Epoch(time)), IWatchGrain
{
    /// <summary>Ranges that ended last: whether they failed.</summary>
    private const int EndedShown = 4;

    /// <summary>Blocks that a node lacks if it has to come to the tip anew.</summary>
    private const ulong FarBehind = 100;

    /// <summary>A look is good for this long, however many ask.</summary>
    private static readonly TimeSpan AgeMax = TimeSpan.FromSeconds(1);

    /// <summary>Who takes longer is not waited for.</summary>
    private static readonly TimeSpan AnswerMax = TimeSpan.FromSeconds(3);

    private readonly Dictionary<(ulong Chain, string Range), RangeReport> _ended = [];
    private readonly Dictionary<ulong, (BlockId Stored, long At)> _stored = [];
    private readonly HashSet<string> _arrived = [];   // nodes of which the log says that they are at the tip
    private readonly Pulse _pulse = new();
    private readonly CertificateJudge _certificates = new();
    private readonly ConfigurationJudge _configuration = new();
    private IncidentBook _book = null!;   // both with the document, at activation
    private AlarmDuty _duty = null!;
    private TurnReport? _turn;            // of nodes that are restarted on purpose
    private Verdict _verdict = new();
    private long? _lookedAt;

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        _book = new IncidentBook(Document);
        _duty = new AlarmDuty(
            Document.Incidents.Where(i => i.Ended is null && Document.Held.Contains(i.Id)), time.GetElapsedTime(0));
        return Task.CompletedTask;
    }

    public async Task<Verdict> Look()
    {
        if (_lookedAt is { } at && time.GetElapsedTime(at) < AgeMax) return _verdict;
        _turn = await AskAsync(GrainFactory.GetTurn().GetReport());
        string[] told = outlet.IsHeard ? _duty.Told(Document.Incidents) : [];
        PairReport? other = await AskAsync(GrainFactory.GetPair().Look(_verdict.Text, told));
        (string Name, NodeReport? Report)[]? fleet = await LookAtNodesAsync();
        NodeReport[] nodes = [.. (fleet ?? []).Select(static n => n.Report).OfType<NodeReport>()];
        ChainLook[] chains = await Task.WhenAll(
            stores.ChainIds.Select(id => LookAsync(id, [.. nodes.Where(n => n.ChainId == id)])));
        DateTimeOffset now = time.GetUtcNow();
        List<Incident> news = _book.Take(
            [
                .. chains.SelectMany(c => Judge(c, now)), .. fleet is null ? [NodeJudge.AllUnheard] : JudgeOthers(fleet),
                .. _certificates.Judge(now, time.GetElapsedTime(0)),
                .. _configuration.Judge(time.GetElapsedTime(0)), .. PairJudge.Judge(other),
            ],
            now, time.GetElapsedTime(0));
        _verdict = _book.Verdict with { Delay = Outlook.Of(chains, _book.Begun), Pair = other };
        _lookedAt = time.GetTimestamp();
        if (news.Count > 0) await TryAsync(WriteAsync());

        // If the store is what is broken, others must hear of it all the same; but not from a replaced activation.
        if (!Epoch.IsLost)
        {
            List<Incident> due = _duty.Take(news, other, time.GetElapsedTime(0));
            if (!_duty.Held.SequenceEqual(Document.Held))
            {
                Document.Held = _duty.Held;
                await TryAsync(WriteAsync());
            }

            foreach (var some in due.GroupBy(static i => i.Ended is null).SelectMany(Incidents.Together)) Tell(some);
            bool isAnswered = fleet is not null && (fleet.Length == 0 || nodes.Length > 0);
            if (isAnswered && _pulse.IsDue(chains, time.GetElapsedTime(0))) outlet.Beat();
        }

        if (fleet is not null) TellArrived(fleet);
        await Task.WhenAll(chains.Select(NoteAsync));
        return _verdict;
    }

    public Task NoteCertificates(EndingCertificate[] certificates)
    {
        _certificates.Note(certificates, time.GetElapsedTime(0));
        return Task.CompletedTask;
    }

    public Task NoteConfiguration(ConfigurationNews news)
    {
        _configuration.Note(news, time.GetElapsedTime(0));
        return Task.CompletedTask;
    }

    public Task<Incident[]> GetIncidents() => Task.FromResult(_book.List(time.GetUtcNow()));

    private IEnumerable<Symptom> Judge(ChainLook chain, DateTimeOffset now)
    {
        bool isLate = chain.Heads is not { State: FollowState.Live or FollowState.Off };
        return ChainJudge.Judge(chain, now).Select(f => f with { ChainId = chain.Spec.ChainId })
            .Concat(chain.Nodes.Select(n => _turn?.Restarts(n.Name) == true ? NodeJudge.InTurn(n) : NodeJudge.Judge(n, isLate))
                .OfType<Symptom>())
            .Concat(NodeJudge.FindTwins(chain.Nodes))
            .Concat(ForkJudge.Judge(chain.Spec, chain.Nodes, now))
            .Concat(PaceJudge.Judge(chain.Spec, chain.Nodes));
    }

    /// <summary>Nodes that no chain has: their keys are lost, their chain was taken out, or nothing is heard of them. They get no
    /// blocks either.</summary>
    private IEnumerable<Symptom> JudgeOthers((string Name, NodeReport? Report)[] fleet) =>
        from node in fleet
        where node.Report is null || !stores.ChainIds.Contains(node.Report.ChainId)
        let found = node.Report is { } report ? NodeJudge.Judge(report, isChainLate: false) : NodeJudge.Unheard(node.Name)
        where found is not null
        select found with { ChainId = null };

    /// <summary>Says once of each node that it has come to the tip, and again after it was far behind.</summary>
    private void TellArrived((string Name, NodeReport? Report)[] fleet)
    {
        foreach (NodeReport node in fleet.Select(static n => n.Report).OfType<NodeReport>())
        {
            if (node.Missing > FarBehind) _arrived.Remove(node.Name);
            else if (node is { State: NodeState.AtTip, Head: { } head } && _arrived.Add(node.Name))
                Log.AtTip(log, node.Name, head.Number);
        }

        _arrived.IntersectWith(fleet.Select(static n => n.Name));
    }

    /// <summary>Tells of incidents that have one cause.</summary>
    private void Tell(IReadOnlyList<Incident> group)
    {
        Incident incident = group[0];
        string subject = Incidents.NodesOf(group) is { } nodes ? $"{(group.Count == 1 ? "node" : "nodes")} {nodes}"
            : incident.ChainId is { } id ? $"chain {id}" : "the service";
        outlet.Tell(group, _verdict);
        if (incident.Level == TroubleLevel.Notice) return;
        if (incident.Ended is { } ended)
            Log.IsOver(log, subject, incident.Code, TimeSpan.FromSeconds((long)(ended - incident.Began).TotalSeconds));
        else Log.NotWell(log, subject, incident.Text, incident.Advice ?? "");
    }

    /// <summary>All nodes, with what they say; null if nobody knows their names.</summary>
    private async Task<(string Name, NodeReport? Report)[]?> LookAtNodesAsync()
    {
        if (await AskAsync(GrainFactory.GetNodeBook().List()) is not { } names) return null;
        NodeReport?[] nodes = await Task.WhenAll(names.Select(n => AskAsync(GrainFactory.GetNode(n).GetReport())));
        return [.. names.Zip(nodes)];
    }

    private async Task<ChainLook> LookAsync(ulong id, NodeReport[] nodes)
    {
        Task<HeadsReport?> heads = AskAsync(GrainFactory.GetHeads(id).GetReport());
        Task<StoreReport?> store = AskAsync(GrainFactory.GetStoreKeeper(id).Look());
        Task<StateReport[]?> states = AskAsync(GrainFactory.GetStates(id).List());
        ChainReport? chain = await AskAsync(GrainFactory.GetChain(id).GetReport());
        RangeReport?[] open = await Task.WhenAll(
            (chain?.OpenRangeIds ?? []).Select(r => AskAsync(GrainFactory.GetRange(id, r).GetReport())));
        return new ChainLook(stores.SpecOf(id)!)
        {
            Chain = chain,
            Heads = await heads,
            Store = await store,
            States = await states ?? [],
            Nodes = nodes,
            Ranges = [.. open.OfType<RangeReport>(), .. await LookAtEndedAsync(id, chain?.EndedRangeIds ?? [])],
        };
    }

    /// <summary>What has ended stays as it is: each is asked once, and its grain may sleep then.</summary>
    private async Task<IEnumerable<RangeReport>> LookAtEndedAsync(ulong chain, string[] all)
    {
        string[] latest = [.. all.TakeLast(EndedShown)];
        foreach (var old in _ended.Keys.Where(k => k.Chain == chain && !latest.Contains(k.Range)).ToArray()) _ended.Remove(old);
        foreach (string id in latest.Where(id => !_ended.ContainsKey((chain, id))))
        {
            if (await AskAsync(GrainFactory.GetRange(chain, id).GetReport()) is { } report) _ended.Add((chain, id), report);
        }

        return _ended.Where(e => e.Key.Chain == chain).Select(static e => e.Value);
    }

    /// <summary>Has the chain's history remember how it stands.</summary>
    private async Task NoteAsync(ChainLook look)
    {
        if (look is not { Chain: not null, Heads: { } heads }) return;
        ulong id = look.Spec.ChainId;
        double perSecond = look.Ranges.Sum(static r => r.BlocksPerSecond);
        long at = time.GetTimestamp();
        if (heads.Stored is { } stored)
        {
            // New blocks belong to no range.
            if (heads.State == FollowState.Live && _stored.TryGetValue(id, out (BlockId Stored, long At) before)
                && stored.Number > before.Stored.Number)
            {
                perSecond += (stored.Number - before.Stored.Number) / time.GetElapsedTime(before.At, at).TotalSeconds;
            }

            _stored[id] = (stored, at);
        }

        double? lag = heads is { State: >= FollowState.Behind, Stored: { } top }
            ? Math.Max(0, (time.GetUtcNow() - look.Spec.TimeOf(top.Number)).TotalSeconds) : null;
        Dictionary<string, double?> nodes = look.Nodes.ToDictionary(static n => n.Name, static n => n.LagSeconds);
        await AskAsync(NoteAsync(id, new HistorySample(perSecond, lag, nodes)));
    }

    private async Task<object?> NoteAsync(ulong chain, HistorySample sample)
    {
        await GrainFactory.GetHistory(chain).Note(sample);
        return null;
    }

    /// <summary>An answer, or null where there is none in time. What is silent must not hide the others.</summary>
    private async Task<T?> AskAsync<T>(Task<T> call)
        where T : class?
    {
        try
        {
            return await call.WaitAsync(AnswerMax, time);
        }
        catch (Exception e) when (Outage.Is(e))
        {
            return null;
        }
    }
}
