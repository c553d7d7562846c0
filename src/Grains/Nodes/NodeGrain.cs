using Microsoft.Extensions.Logging;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Storing;
using OpSync.Grains.Ranges;
using OpSync.Grains.Storing;
using OpSync.Sync.Heads;
using OpSync.Sync.Nodes;
using OpSync.Sync.Storing;
using Orleans.Runtime.Placement;

namespace OpSync.Grains.Nodes;

/// <summary>Keeps the settings of one node, and gives its <see cref="NodeRunner"/> what it needs. The silo makes the
/// calls.</summary>
/// <remarks>Where to go on is no state of this grain: the node says which blocks it has. So after a crash another silo goes on
/// there.</remarks>
[GrainType("node")]
internal sealed class NodeGrain(
    [PersistentState("node", GrainStorageNames.OpSync)] IPersistentState<StateBlob> state,
    SecretBox box, INodeLinks links, ChainNews news, INodeHomes homes, IHeadWatch watch, TimeProvider time,
    ILogger<NodeGrain> log)
    : GrainWithDocument<NodeDocument>(state, new Epoch(time)), INodeGrain, IRemindable, INodeWorld
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(2);

    /// <summary>It moves to another silo no more often than this.</summary>
    private static readonly TimeSpan StayMin = TimeSpan.FromMinutes(5);

    private NodeFeed? _feed;
    private (NodeAddress Node, ChainSpec Chain) _fed;   // by this feed
    private NodeTip? _tip;
    private HeadsReport? _heads;
    private readonly SteadyTime _steady = new(time);
    private readonly PauseEnd _own = new(new SteadyTime(BootTime.Of(time)));   // they end also while the machine sleeps
    private readonly PauseEnd _ofAll = new(new SteadyTime(BootTime.Of(time)));
    private (NodeStep Step, Instant Since)? _doing;
    private string? _fault;
    private Task _running = Task.CompletedTask;
    private CancellationTokenSource _stop = new();
    private IGrainTimer? _timer;
    private string? _rangeId;
    private readonly long _cameAt = time.GetTimestamp();
    private long _failedCalls;
    private BlockPace _pace;

    private string Name => this.GetPrimaryKeyString();

    /// <summary>For the feed: nobody is left alone for longer when the machine's clock is set.</summary>
    public Instant Now => _steady.Now;

    private bool IsKnown => Document.ChainId != 0;

    private NodeTrail? Trail => Document.KeptAt is { } text && NodeTrail.TryParse(text, out NodeTrail trail) ? trail : null;

    protected override (string Name, bool IsNeeded)? Reminder => ("node", IsKnown);

    /// <summary>The document has the node's secret, and passwords may stand in its URL.</summary>
    protected override SecretBox? Box => box;

    /// <summary>A trusted source says which blocks are dead. Without one, L1 says which heads it supports.</summary>
    private bool ChecksHeads => Document.Kind == NodeKind.Engine
        && watch.Find(Document.ChainId) is { Following.Source: null } && links.HasL1(Document.ChainId);

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        Begin();
        return Task.CompletedTask;
    }

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken) => EndAsync();

    public async Task<NodeReport> Configure(NodeSetup setup)
    {
        if (_running.IsCompleted || Change(Document) != Document) await ChangeAsync(Change);
        return MakeReport();

        NodeDocument Change(NodeDocument former)
        {
            bool isSameNode = (former.ChainId, former.Kind, former.Url) == (setup.ChainId, setup.Kind, setup.Url);

            // While its file is missing, the former secret is as good as any.
            bool keepsSecret =
                (isSameNode && setup.Lacks is not null) || former.JwtSecret.AsSpan().SequenceEqual(setup.JwtSecret);
            return former with
            {
                ChainId = setup.ChainId,
                Kind = setup.Kind,
                Url = setup.Url,
                JwtSecret = keepsSecret ? former.JwtSecret : setup.JwtSecret,
                SyncMode = setup.SyncMode,
                SkipsStartCheck = setup.SkipsStartCheck,
                IsConfigured = setup.IsConfigured,
                Rpc = setup.Rpc,
                Lacks = setup.Lacks,
                HasSupernode = setup.HasSupernode,
                KeptAt = setup.Head,
                Head = isSameNode ? former.Head : null,
                Refused = isSameNode ? former.Refused : null,
            };
        }
    }

    public async Task<NodeReport?> Pause(bool on)
    {
        if (!IsKnown) return null;
        await ChangeAsync(d => d with
        {
            IsPaused = on,
            PausedAt = time.GetUtcNow(),
            PausedUntil = null,
            PausedWithAll = on ? d.PausedWithAll : null,
            IsResumed = !on,
            Refused = null,
        });
        return MakeReport();
    }

    public async Task<NodeReport?> PauseUntil(DateTimeOffset until, string why)
    {
        if (!IsKnown) return null;
        if (!Document.IsPaused || Document.PausedUntil is not null)
        {
            DateTimeOffset now = time.GetUtcNow();
            await ChangeAsync(
                d => d with { IsPaused = true, PausedAt = now, PausedUntil = until, PausedFor = why, IsResumed = false });
        }

        return MakeReport();
    }

    public async Task PauseWithAll(DateTimeOffset until, string why)
    {
        if (IsKnown) await ChangeAsync(d => d with { PausedWithAll = new NodePause(time.GetUtcNow(), until, why) });
    }

    public async Task ResumeWithAll()
    {
        if (Document.PausedWithAll is not null) await ChangeAsync(static d => d with { PausedWithAll = null });
    }

    public Task<NodeOrders?> GetOrders() => Task.FromResult(!IsKnown ? null : new NodeOrders
    {
        Setup = new NodeSetup
        {
            ChainId = Document.ChainId,
            Kind = Document.Kind,
            Url = Document.Url,
            JwtSecret = Document.JwtSecret,
            SyncMode = Document.SyncMode,
            SkipsStartCheck = Document.SkipsStartCheck,
            IsConfigured = Document.IsConfigured,
            Rpc = Document.Rpc,
            Head = Document.KeptAt,
            HasSupernode = Document.HasSupernode,
        },
        IsPaused = Document.IsPaused,
        At = Document.PausedAt,
        Left = _own.Left,
        Why = Document.PausedFor,
        IsResumed = Document.IsResumed,
    });

    public async Task<NodeOrders?> TakePause(bool isPaused, bool isResumed, TimeSpan? left, string why)
    {
        if (!IsKnown) return null;
        DateTimeOffset now = time.GetUtcNow();
        await ChangeAsync(d => d with
        {
            IsPaused = isPaused,
            PausedAt = now,
            PausedUntil = isPaused ? now + left : null,
            PausedFor = why,
            PausedWithAll = isResumed ? null : d.PausedWithAll,
            IsResumed = isResumed,
        });
        return await GetOrders();
    }

    public async Task<bool> Remove()
    {
        if (!IsKnown && !IsLocked) return false;
        await ChangeAsync(static d => new NodeDocument { Epoch = d.Epoch });
        DeactivateOnIdle();
        return true;
    }

    public Task Poke()
    {
        Begin();
        return Task.CompletedTask;
    }

    public async Task ReceiveReminder(string reminderName, TickStatus status)
    {
        await OnReminderAsync();
        await Poke();
    }

    public Task<NodeReport?> GetReport() => Task.FromResult(IsKnown ? MakeReport() : IsLocked ? Locked() : null);

    /// <summary>Writes other settings down and begins anew with them. If they cannot be written, it goes on with the former
    /// ones.</summary>
    private async Task ChangeAsync(Func<NodeDocument, NodeDocument> change)
    {
        await EndAsync();
        try
        {
            await ReplaceAsync(change(Document));
        }
        finally
        {
            Begin();
        }
    }

    private void Begin()
    {
        if (!IsKnown || _timer is not null) return;
        _own.Take(Document.PausedAt, Document.IsPaused ? Document.PausedUntil : null);
        _ofAll.Take(Document.PausedWithAll?.Begun ?? default, Document.PausedWithAll?.Until);
        _stop = new CancellationTokenSource();
        _running = RunAsync(_stop.Token);

        // Keeps the activation, and begins again after a fault.
        _timer = this.RegisterGrainTimer(
            OnTick, new GrainTimerCreationOptions { DueTime = RetryAfter, Period = RetryAfter, KeepAlive = true });
    }

    private async Task OnTick()
    {
        if (_ofAll.IsOver) await ResumeWithAll();
        if (_own.IsOver) await ChangeAsync(d => d with { IsPaused = false, PausedAt = time.GetUtcNow(), PausedUntil = null });
        if (_running.IsCompleted && IsKnown && !_stop.IsCancellationRequested) _running = RunAsync(_stop.Token);

        if (_doing is null && time.GetElapsedTime(_cameAt) >= StayMin && homes.FindOther(Name) is { } home)
        {
            RequestContext.Set(IPlacementDirector.PlacementHintKey, home);
            MigrateOnIdle();
            return;
        }

        // While a node works or is silent, the chain goes on, and the node falls behind.
        if (_doing is { } doing && Now - doing.Since >= NodeWork.SilenceMax)
            _heads = await GrainFactory.GetHeads(Document.ChainId).GetReport();
    }

    private async Task EndAsync()
    {
        _timer?.Dispose();
        _timer = null;
        await _stop.CancelAsync();
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        Document.Head = _feed?.Head ?? Document.Head;
        (_feed, _tip) = (null, null);
    }

    private async Task RunAsync(CancellationToken stop)
    {
        try
        {
            if (watch.Find(Document.ChainId) is not { } chain) return;

            NodeAddress node = new(
                Document.ChainId, Document.Kind, new Uri(Document.Url),
                Document.JwtSecret is { } secret ? new JwtSecret(secret) : null, Document.SkipsStartCheck,
                Document.Rpc is { } rpc ? new Uri(rpc) : null);
            (_feed, _fed) = (MakeFeed(chain.Spec), (node, chain.Spec));
            NodeMemory memory = new(Document.Head, Document.Refused, Document.IsAlone, Document.Returns);
            await new NodeRunner(Name, _feed, memory, this)
            {
                IsPaused = Document.IsHalted,
                PausedAt = Document.PausedAt,
                IsKeptSafe = Trail?.Rank > TrustRank.Signed,
            }.RunAsync(stop);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // Stopped on purpose.
        }
        catch (Exception e)
        {
            Log.CallFailed(log, $"node {Name}", e);   // nobody awaits this task, and the next tick begins again
            _fault = $"OpSync cannot go on with it for now: {e.GetBaseException().Message}";
        }
    }

    async Task<NodeTip?> INodeWorld.FindTipAsync(CancellationToken stop)
    {
        (_heads, NodeTip? tip) = await news.FindAsync(Document.ChainId).WaitAsync(stop);
        _tip = Trail is { } trail ? await FindTipAsync(trail, tip, _fed.Chain, stop) : tip;
        _fault = null;
        return _tip;
    }

    async Task INodeWorld.WaitAsync(NodeStep.Wait wait, CancellationToken stop)
    {
        using IDisposable? early = wait.Taken is { } taken && Trail is null ? links.ExpectBlock(_fed.Node, taken, stop) : null;
        await (wait.IsForNews
            ? news.WaitAsync(Document.ChainId, _heads!.Sequence, wait.Most, stop) : Task.Delay(wait.Most, time, stop));
    }

    Task<NodeReply> INodeWorld.DoAsync(NodeStep step, CancellationToken stop) =>
        step is NodeStep.Fetch fetch ? OrderAsync(fetch) : AskAsync(_fed.Node, step, stop);

    Task INodeWorld.KeepAsync(NodeMemory memory)
    {
        (Document.Head, Document.Refused, Document.IsAlone, Document.Returns) = memory;
        return WriteAsync();
    }

    async Task INodeWorld.SayAsync(ClientWord word)
    {
        try
        {
            await GrainFactory.GetHeads(Document.ChainId).ClientStands(
                new ClientStanding(word.Node, word.Client, word.Machine, word.Executed, word.Refused, word.Run, word.IsWitness));
        }
        catch (Exception e) when (Outage.Is(e))
        {
            // It is said again soon. The node gets its blocks meanwhile.
        }
    }

    /// <summary>How far a client may go that is kept behind. While nobody knows that, it stays where it is.</summary>
    private async Task<NodeTip?> FindTipAsync(NodeTrail trail, NodeTip? tip, ChainSpec chain, CancellationToken stop) =>
        tip is { } newest && newest.HeightOf(trail, chain) is { } height
            ? await links.FindTipAsync(Document.ChainId, newest, height, stop)
            : _tip is { } before ? new NodeTip(before.Top) : null;

    private async Task<NodeReply> AskAsync(NodeAddress node, NodeStep step, CancellationToken stop)
    {
        // Of two activations, the write of the earlier one fails, also if it has slept: so a node never has two masters.
        if (!Epoch.IsHeld) await WriteAsync();
        Epoch.Awake();
        _doing = (step, Now);
        try
        {
            NodeReply reply = await links.DoAsync(node, step, stop);
            _failedCalls += reply.FailedCalls;
            if (reply is NodeReply.Pushed { Worked.Ticks: > 0 } pushed) _pace.Take(pushed.Count, pushed.Worked);
            return reply;
        }
        finally
        {
            _doing = null;
        }
    }

    private NodeFeed MakeFeed(ChainSpec chain)
    {
        if (Document.IsHalted || Document.HasSupernode) return new Onlooker(Document.Kind, Document.Refused, Now);
        if (Document.Kind == NodeKind.OpNode) return new OpNodeQueue(Now, Document.Head?.Number, chain.Genesis.Number);
        ulong newest = chain.ExpectedNumberAt((ulong)time.GetUtcNow().ToUnixTimeSeconds()) ?? chain.Genesis.Number;
        return new EngineQueue(
            new EngineQueueOptions
            {
                Mode = Document.SyncMode,
                ChecksHeads = ChecksHeads,
                Genesis = chain.Genesis.Number,
                Refused = Document.Refused,
                BlockTime = chain.TimeOf(newest + 1) - chain.TimeOf(newest),
                IsAlone = Document.IsAlone,
                Spread = (uint)GrainContext.ActivationId.GetHashCode() / (double)uint.MaxValue,
            },
            Now);
    }

    /// <summary>Has the chain fetch what the node needs. Ranges of several nodes share what they have in common.</summary>
    private async Task<NodeReply> OrderAsync(NodeStep.Fetch fetch)
    {
        IChainGrain chain = GrainFactory.GetChain(Document.ChainId);
        string blocks = $"Blocks from {fetch.First} on, which it needs, are not stored here";
        if (fetch.Last - fetch.First >= NodeNeed.FetchMax)
            return new NodeReply.Ordered($"{blocks}, and they are too many to be fetched: start it from a newer snapshot.");
        if (_rangeId is { } open)
        {
            RangeReport range = await GrainFactory.GetRange(Document.ChainId, open).GetReport();
            if (range.State == RangeState.Unknown || range.State.HasEnded()) _rangeId = null;
            else return new NodeReply.Ordered(
                $"{blocks} yet. They are being fetched: {range.Stored} so far. {range.StallText}".TrimEnd());
        }

        RangePosted posted = await chain.PostRange(
            new RangePost(
                fetch.First, _tip!.Value.Top.Number, _tip.Value.Top, TrustRank.Signed, null, 1, Wish: $"node/{Name}"));
        _rangeId = posted.RangeId;
        return new NodeReply.Ordered(
            posted.Refusal is { } refusal ? $"{blocks}: {refusal}" : $"{blocks} yet. They are being fetched.");
    }

    private NodeReport Locked() => new()
    {
        Name = Name,
        ChainId = 0,
        Address = "",
        State = NodeState.Stopped,
        Text = "Its settings were sealed with a key that is gone: bring back the identity of the service, or add the node again.",
        Since = time.GetUtcNow(),
    };

    /// <summary>How the node stands, with the time of day since when.</summary>
    private ShownStatus StatusOf(NodeFeed feed)
    {
        NodeStatus status = _doing is { } doing ? NodeWork.During(feed.Status, doing.Step, doing.Since, Now) : feed.Status;
        return new ShownStatus(status.State, status.Text, _steady.TimeOfDay(status.Since));
    }

    /// <summary>What it is worth meanwhile is looked at. One that does not answer says so, too.</summary>
    private ShownStatus PausedStatus(ShownStatus? seen)
    {
        string silence = seen?.State == NodeState.Unreachable ? " " + seen.Value.Text : "";
        return new ShownStatus(
            NodeState.Paused, (Document.PauseText + silence).Trim(),
            Document.IsPaused ? Document.PausedAt : Document.PausedWithAll!.Begun);
    }

    private NodeReport MakeReport()
    {
        DateTimeOffset now = time.GetUtcNow();
        ChainSpec? spec = watch.Find(Document.ChainId)?.Spec;
        ShownStatus? seen = _feed is { } feed ? StatusOf(feed) : null;
        ShownStatus status = Document.IsHalted ? PausedStatus(seen)
            : spec is null ? new ShownStatus(NodeState.Stopped, $"Chain {Document.ChainId} is not served here.", now)
            : _fault is { } fault ? new ShownStatus(NodeState.Waiting, fault, now)
            : seen ?? new ShownStatus(NodeState.Starting, "", now);
        if (Document.Lacks is { } lacks && status.State == NodeState.Refusing) status = status with { Text = lacks };
        BlockId? head = _feed?.Head ?? Document.Head, top = _heads?.Stored ?? _tip?.Top;
        (FollowState chain, ulong? newest) = (_heads?.State ?? FollowState.Off, _heads?.Unsafe?.Id.Number);
        ulong? due = newest ?? top?.Number;   // it should have this block
        if (Trail is { } trail)
        {
            newest ??= top?.Number;
            (top, chain, due) = (_tip?.Top, FollowState.Off, _tip?.Top.Number);   // newer blocks are not for it
            if (status is { State: NodeState.AtTip, Text: "" }) status = status with { Text = $"It is kept {trail}." };
        }

        DateTimeOffset? headAt = head is { } own ? spec?.TimeOf(own.Number) : null;
        if (spec is not null && top is { } last)
            status = NodeWork.Beside(status, chain, spec.TimeOf(last.Number + 1));
        return new NodeReport
        {
            Name = Name,
            ChainId = Document.ChainId,
            Kind = Document.Kind,
            Address = new Uri(Document.Url).GetComponents(UriComponents.SchemeAndServer, UriFormat.UriEscaped),
            SyncMode = Document.SyncMode,
            IsConfigured = Document.IsConfigured,
            State = status.State,
            Text = status.Text,
            Since = status.Since,
            Head = head,
            Safe = _feed?.Settled.Safe,
            Finalized = _feed?.Settled.Finalized,
            Top = top,
            Newest = newest,
            HeadAt = headAt,
            KeptAt = Document.KeptAt,
            LagSeconds = headAt is { } at ? Math.Round(NodeWork.AgeOf(at, now).TotalSeconds, 1) : null,
            LateSeconds = headAt is { } from
                ? NodeWork.LateBy(from, spec!.TimeOf(due ?? head!.Value.Number), chain, now).TotalSeconds : null,
            IsSilent = seen?.State == NodeState.Unreachable,
            BlocksPerSecond = _feed?.SpeedAt(Now) ?? 0,
            ChecksHeads = ChecksHeads,
            FailedCalls = _failedCalls,
            Server = _feed?.Server is { } server ? $"{server.Address}:{server.Port}" : null,
            Version = _feed?.Program is { } program && $"{program.Client} {program.Version}".Trim() is { Length: > 0 } version
                ? version : null,
            ForkTimes = _feed?.Program?.ForkTimes,
            Announced = [.. (_feed?.Program?.Announced ?? []).Select(static f => new AnnouncedUpgrade(f.Name, f.Time))],
            HasRpc = Document.Rpc is not null,
            BlockSeconds = _pace.Seconds,
            Facts = _feed is { } known ? FactReports.Of(known.Facts, _steady.Set) : null,
            IsStuck = _doing is { } call && NodeWork.IsStuck(call.Step, Now - call.Since),
        };
    }
}
