using OpSync.Codec.Primitives;
using OpSync.SimulationKit.Nodes;
using OpSync.Sync.Nodes;
using OpSync.Sync.Storing;
using OpSync.TestKit;

namespace OpSync.Sync.Tests.Nodes;

/// <summary>An <see cref="EngineQueue"/>, a client and the stored chain, in virtual time.</summary>
internal sealed class EngineWorld
{
    private static readonly Instant Start = (Instant)new DateTimeOffset(2026, 12, 1, 0, 0, 0, TimeSpan.Zero);

    private readonly HashSet<Hash32> _stored = [];
    private int _forks;

    public EngineWorld(EngineQueueOptions? options = null, ClientKind kind = ClientKind.Geth, bool isAlone = true)
    {
        Chain = DevnetBlocks.Ids;
        Engine = new ClientModel(Chain[0], kind) { Clock = () => Now.TimeOfDay(TimeSpan.Zero) };
        options ??= new EngineQueueOptions();
        Queue = new EngineQueue(options with { IsAlone = isAlone, BlockTime = TimeSpan.FromSeconds(2) }, Now);
    }

    public Instant Now { get; private set; } = Start;

    public List<BlockId> Chain { get; }

    public ClientModel Engine { get; }

    public EngineQueue Queue { get; }

    public ulong Top { get; set; } = 460;

    /// <summary>The lowest block that is stored.</summary>
    public ulong Lowest { get; set; }

    /// <summary>True while nothing is stored.</summary>
    public bool IsEmpty { get; set; }

    /// <summary>Blocks from the newest one down to the safe one, and twice that to the finalized one; null without a
    /// source.</summary>
    public ulong? SafeLag { get; set; } = 20;

    public bool HasPeers { set => Engine.Peers = value ? FindOnChain : null; }

    /// <summary>What L1 supports; null for all that the client has.</summary>
    public NodeHeads? Supported { get; set; }

    /// <summary>Gives another answer than the client's, or null.</summary>
    public Func<NodeStatusCode?> Fault { get; set; } = static () => null;

    /// <summary>All that the client heard of, in order.</summary>
    public List<NodeStep> Steps { get; } = [];

    public IEnumerable<NodeStep.Choose> Choices => Steps.OfType<NodeStep.Choose>();

    public bool IsAtTip => Queue.Status.State == NodeState.AtTip && Engine.Head == Chain[(int)Top];

    public NodeTip Tip => new(
        Chain[(int)Top], SafeLag is { } lag ? At(Top - Math.Min(Top, lag)) : null,
        SafeLag is { } twice ? At(Top - Math.Min(Top, 2 * twice)) : null);

    public BlockId At(ulong number) => Chain[(int)number];

    public void RunUntilTip()
    {
        RunFor(TimeSpan.FromMinutes(5));
        Assert.True(IsAtTip, $"{Queue.Status}, head {Engine.Head}");
        Assert.Empty(Engine.Mistakes);
    }

    /// <summary>Lets time pass.</summary>
    /// <returns>Calls of the client.</returns>
    public int RunFor(TimeSpan time) => RunUntil(Now + time, static () => false);

    /// <summary>Lets time pass until something holds.</summary>
    /// <returns>The time that it took.</returns>
    public TimeSpan RunUntil(Func<bool> holds)
    {
        Instant began = Now;
        RunUntil(Now + TimeSpan.FromHours(1), holds);
        Assert.True(holds(), $"{Queue.Status}, head {Engine.Head}");
        return Now - began;
    }

    /// <summary>The chain gets other blocks from a height on. The ones below stay.</summary>
    public void Reorganise(int first)
    {
        foreach (BlockId block in Chain.Skip((int)Lowest).Take((int)Top + 1)) _stored.Add(block.Hash);
        _forks++;
        for (int n = first; n < Chain.Count; n++) Chain[n] = new BlockId((ulong)n, Other(Chain[n].Hash));
    }

    /// <summary>The client already has blocks of another fork, and perhaps took one for final.</summary>
    public void GiveFork(int from, int to, int? finalized = null)
    {
        BlockId[] right = [.. Chain];
        Reorganise(from);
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
            NodeTip? tip = IsEmpty ? null : Tip;
            NodeStep step = Queue.Next(tip, Now);
            Now += TimeSpan.FromMilliseconds(1);
            if (step is NodeStep.Wait wait)
            {
                if (!holds()) Now += wait.Most < end - Now ? wait.Most : end - Now;   // whoever changes something then wakes it
                continue;
            }

            steps++;
            Steps.Add(step);
            Queue.On(Carry(step), Now);
        }

        return steps;
    }

    private Hash32 Other(Hash32 hash)
    {
        byte[] bytes = hash.Bytes.ToArray();
        bytes[0] ^= (byte)_forks;
        bytes[1]++;
        return new Hash32(bytes);
    }

    private (BlockId, Hash32)? FindOnChain(Hash32 hash)
    {
        int at = Chain.FindIndex(b => b.Hash == hash);
        return at < 1 ? null : (Chain[at], Chain[at - 1].Hash);
    }

    private BlockId? Stored(ulong number) => number == 0 || number <= Top && number >= Lowest ? At(number) : null;

    private NodeReply Carry(NodeStep step)
    {
        if (Fault() is { } fault)
        {
            NodeAnswer wrong = new(fault, "its own words");
            if (fault is > NodeStatusCode.Valid and <= NodeStatusCode.BadHeads)
            {
                // These are answers to blocks and heads, not to questions.
                if (step is NodeStep.Push push && fault is not (NodeStatusCode.BadHeads or NodeStatusCode.Invalid))
                    return new NodeReply.Pushed(null, 0, PushEnd.Refused, wrong, Chain[(int)push.First]);
                if (step is NodeStep.Choose && fault != NodeStatusCode.Invalid) return new NodeReply.Chosen(wrong);
            }
            else
            {
                return new NodeReply.Failed(wrong);
            }
        }

        switch (step)
        {
            case NodeStep.Look:
                Engine.Work();
                BlockId head = Engine.Head;
                CanonicalEntry? stands = Stored(head.Number) is { } row
                    ? new CanonicalEntry(row.Number, row.Hash, TrustRank.Signed) : null;
                return new NodeReply.Looked(
                    new NodeHeads(head, Engine.Safe, Engine.Finalized, Engine.Progress, Engine.Name),
                    NodeTip.PlaceOf(head, stands, _stored.Contains(head.Hash)));
            case NodeStep.FindHeads find: return new NodeReply.Found(Supported ?? find.Heads);
            case NodeStep.Compare compare:
                return Engine.Tells(compare.Number)
                    ? new NodeReply.Compared(compare.Number, Engine.At(compare.Number), Stored(compare.Number))
                    : new NodeReply.Untold(compare.Number, Stored(compare.Number));
            case NodeStep.Confirm confirm:
                return Engine.Head != confirm.Head ? new NodeReply.Outdated()
                    : Engine.Tells(confirm.Number) ? new NodeReply.Confirmed(Engine.At(confirm.Number))
                    : new NodeReply.Unconfirmed();
            case NodeStep.Push push:
                return push.First < Lowest ? new NodeReply.Pushed(null, 0, PushEnd.Missing) : Push(push);
            case NodeStep.Fetch fetch:
                Lowest = Math.Min(Lowest, fetch.First);
                return new NodeReply.Ordered("They are being fetched.");
            case NodeStep.Choose choose:
                return new NodeReply.Chosen(Engine.Choose(choose.Head, choose.Safe, choose.Finalized));
            default:
                throw new InvalidOperationException($"{step}");
        }
    }

    private NodeReply.Pushed Push(NodeStep.Push push)
    {
        BlockId? last = null;
        for (ulong n = push.First; n <= push.Last; n++)
        {
            Hash32 parent = At(n - 1).Hash;
            int count = (int)(n - push.First);
            if (n == push.First && push.Parent is { } wanted && wanted != parent)
                return new NodeReply.Pushed(null, 0, PushEnd.Detached);
            NodeAnswer answer = Engine.NewPayload(At(n), parent);
            if (answer.Status != NodeStatusCode.Valid)
                return new NodeReply.Pushed(last, count, PushEnd.Refused, answer, At(n));
            last = At(n);
        }

        return new NodeReply.Pushed(last, (int)(push.Last - push.First) + 1);
    }
}
