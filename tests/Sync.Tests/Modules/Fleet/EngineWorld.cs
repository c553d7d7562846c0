using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Engine;
using OpSync.Modules.Fleet.PairRules;
using OpSync.SimulationKit.Fleet;

namespace OpSync.Sync.Tests.Modules.Fleet;

/// <summary>Steps an <see cref="EngineDriver"/> against a simulated client and a stored chain.</summary>
internal sealed class EngineWorld : ListStore
{
    private static readonly Instant Start = (Instant)new DateTimeOffset(2026, 12, 1, 0, 0, 0, TimeSpan.Zero);

    /// <param name="seed">Decides the races of the client.</param>
    public EngineWorld(EngineDriverOptions? options = null, ClientKind kind = ClientKind.Geth, bool isAlone = true, int seed = 0)
    {
        Engine = new ClientModel(Chain[0], kind, new Random(seed)) { Clock = () => Now.TimeOfDay(TimeSpan.Zero) };
        options ??= new EngineDriverOptions();
        Driver = new EngineDriver(
            options with { IsAlone = isAlone, BlockTime = TimeSpan.FromSeconds(2), GenesisBlock = Genesis }, Now);
    }

    public Instant Now { get; private set; } = Start;

    public ClientModel Engine { get; }

    public EngineDriver Driver { get; }

    /// <summary>The other instance, if the driver is paired.</summary>
    public OtherInstance Other { get; set; }

    /// <summary>True while nothing is stored.</summary>
    public bool IsEmpty { get; set; }

    /// <summary>Distance from the head to the safe block; the finalized block is twice as far. Null without a source.</summary>
    public ulong? SafeLag { get; set; } = 20;

    /// <summary>A safe head that is stored above a gap; it replaces the one at <see cref="SafeLag"/>.</summary>
    public BlockId? SafeAboveGap { get; set; }

    /// <inheritdoc cref="NodeSyncTarget.IsSafeHeld"/>
    public bool IsSafeHeld { get; set; }

    /// <summary>Returns how far the sources have derived. The default is null, which means unknown.</summary>
    public Func<SourceProgress[]?> Sources { get; set; } = static () => null;

    /// <inheritdoc cref="NodeSyncTarget.ClockAdjustment"/>
    public TimeSpan ClockAdjustment { get; set; }

    /// <summary>False if the source reports a safe head but no finalized head.</summary>
    public bool HasFinalized { get; set; } = true;

    /// <summary>False if the chain has a finalized head but no safe head, as after a source's execution-layer sync.</summary>
    public bool HasSafe { get; set; } = true;

    /// <summary>Returns the result of a step in place of the client, or null.</summary>
    public Func<NodeStep, NodeStepResult?> Intercept { get; set; } = static _ => null;

    /// <summary>False if the missing blocks are too many to backfill.</summary>
    public bool CanBackfill { get; init; } = true;

    public bool FailsTagQueries { get; set; }

    /// <summary>Time until the driver gets the heads that a poll has read.</summary>
    public TimeSpan PollDuration { get; set; }

    public bool HasPeers { set => Engine.Peers = value ? FindOnChain : null; }

    /// <summary>The heads that L1 supports; null to accept the client's heads.</summary>
    public NodeHeads? Supported { get; set; }

    /// <summary>Returns a status that overrides the client's response, or null.</summary>
    public Func<NodeStatusCode?> Fault { get; set; } = static () => null;

    /// <inheritdoc cref="SimCalls.LookupFault"/>
    public Func<ulong?, NodeRpcResponse?> LookupFault { get; set; } = static _ => null;

    /// <summary>All steps executed against the client, in order.</summary>
    public List<NodeStep> Steps { get; } = [];

    public IEnumerable<NodeStep.UpdateForkchoice> Choices => Steps.OfType<NodeStep.UpdateForkchoice>();

    public bool IsAtTip => Driver.Status.State == NodeState.AtTip && Engine.Head == Chain[(int)Top];

    public NodeSyncTarget Tip => new(
        Chain[(int)Top], SafeAboveGap ?? (HasSafe && SafeLag is { } lag ? At(Top - Math.Min(Top, lag)) : null),
        HasFinalized && SafeLag is { } twice ? At(Top - Math.Min(Top, 2 * twice)) : null)
    {
        IsSafeHeld = IsSafeHeld,
        HasSources = SafeLag is not null,
        Sources = Sources(),
        ClockAdjustment = ClockAdjustment,
    };

    public void RunUntilTip()
    {
        RunFor(TimeSpan.FromMinutes(5));
        Assert.True(IsAtTip, $"{Driver.Status}, head {Engine.Head}");
        Assert.Empty(Engine.Mistakes);
    }

    /// <summary>Advances time.</summary>
    /// <returns>The number of calls to the client.</returns>
    public int RunFor(TimeSpan time) => RunUntil(Now + time, static () => false);

    /// <summary>Advances time until a condition holds.</summary>
    /// <returns>The elapsed time.</returns>
    public TimeSpan RunUntil(Func<bool> holds)
    {
        Instant began = Now;
        RunUntil(Now + TimeSpan.FromHours(1), holds);
        Assert.True(holds(), $"{Driver.Status}, head {Engine.Head}");
        return Now - began;
    }

    /// <summary>Advances time without running the driver, as if its process were frozen.</summary>
    public void Freeze(TimeSpan time) => Now += time;

    /// <summary>Preloads the client with another branch, optionally with a finalized block on it.</summary>
    public void GiveFork(int from, int to, int? finalized = null)
    {
        BlockId[] right = [.. Chain];
        Replace(from);
        for (int n = 1; n <= to; n++)
        {
            Engine.NewPayload(Chain[n], Chain[n - 1].Hash);
            if (n % 32 == 0 || n == to) Engine.Choose(Chain[n], null, null);
        }

        if (finalized is { } final) Engine.Choose(Chain[to], Chain[final], Chain[final]);
        for (int n = 0; n < right.Length; n++) Chain[n] = right[n];
    }

    private int RunUntil(Instant end, Func<bool> holds)
    {
        int steps = 0;
        while (Now < end && !holds())
        {
            NodeSyncTarget? tip = IsEmpty ? null : Tip;
            if (Driver.Ownership is PairMember member)
            {
                member.Receive(Other);
                Driver.UpdateOwnership(tip, Now);
            }

            NodeStep step = Driver.Next(tip, Now);
            Now += TimeSpan.FromMilliseconds(1);
            if (step is NodeStep.Wait wait)
            {
                // a later change wakes the driver
                if (!holds()) Now += wait.Timeout < end - Now ? wait.Timeout : end - Now;
                continue;
            }

            steps++;
            Steps.Add(step);
            NodeStepResult result = Intercept(step) ?? Carry(step);
            if (step is NodeStep.GetHeads) Now += PollDuration;
            Driver.On(result, Now);
        }

        return steps;
    }

    private (BlockId, Hash32)? FindOnChain(Hash32 hash)
    {
        int at = Chain.FindIndex(b => b.Hash == hash);
        return at < 1 ? null : (Chain[at], Chain[at - 1].Hash);
    }

    private NodeStepResult Carry(NodeStep step)
    {
        if (Fault() is { } fault)
        {
            NodeRpcResponse wrong = new(fault, "its own words");
            if (fault is > NodeStatusCode.Valid and <= NodeStatusCode.BadHeads)
            {
                // These statuses apply to payloads and forkchoice updates, not to queries.
                if (step is NodeStep.Push push && fault is not (NodeStatusCode.BadHeads or NodeStatusCode.Invalid))
                    return new NodeStepResult.Pushed(null, 0, PushStopReason.Refused, wrong, Chain[(int)push.First]);
                if (step is NodeStep.UpdateForkchoice && fault != NodeStatusCode.Invalid)
                    return new NodeStepResult.ForkchoiceUpdated(wrong);
            }
            else
            {
                return new NodeStepResult.Failed(wrong);
            }
        }

        if (step is NodeStep.FindHeads find) return new NodeStepResult.Found(Supported ?? find.Heads);
        SimEngineCalls calls = new(Engine) { FailsTagQueries = FailsTagQueries, LookupFault = LookupFault };
        if (step is not NodeStep.Fetch fetch) return Do(step, calls);
        if (CanBackfill) Lowest = Math.Min(Lowest, fetch.First);
        if (fetch.First <= BrokenAt) BrokenAt = null;
        return new NodeStepResult.BackfillRequested("They are being fetched.");
    }
}
