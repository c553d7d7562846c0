using System.Globalization;
using System.Text.RegularExpressions;
using OpSync.Codec.Primitives;
using OpSync.Sync.Nodes;
using OpSync.Sync.Nodes.Engine;

namespace OpSync.SimulationKit.Nodes;

/// <summary>One execution client of a <see cref="NodeWorld"/>, and what happens to it.</summary>
public sealed partial class FedClient
{
    private readonly NodeWorld _world;
    private readonly ClientPlan _plan;
    private readonly string _name;
    private bool _hasStrangeBlocks;
    private bool _hadOtherDriver;

    public FedClient(NodeWorld world, ClientPlan plan, string name)
    {
        (_world, _plan, _name) = (world, plan, name);
        Model = new ClientModel(world.Chain.Genesis, plan.Kind, world.Random) { Clock = () => world.Scheduler.Wall };
        Feed = new ClientFeed(world.Chain, Model, plan, world, name)
        {
            Stepped = Check,
            Options = new EngineDriverOptions { BlockTime = world.Plan.BlockTime },
        };
        int has = (int)(world.Chain.Tip.Number * plan.Has);
        if (has > 0) Fill([.. world.Chain.Truth(1).Take(has)]);
        if (plan.IsDeadFinal && Model.Head.Number > 1) Die();
        if (plan.Kind == ClientKind.Reth && world.Random.Next(3) == 0) Model.KeepsStates = 64;
        Model.ReportsDatabaseErrors = world.Random.Next(2) == 0;
        if (plan.HasPeers) Model.Peers = world.Chain.Find;
        Feed.Start();
    }

    public ClientModel Model { get; }

    public ClientFeed Feed { get; }

    /// <summary>The first protocol violation, or null. The client cannot attribute one if it has had another driver.</summary>
    public string? Mistake => _hadOtherDriver ? null : Model.Mistakes.FirstOrDefault();

    public override string ToString() => _name;

    /// <summary>Kills the client, which loses its latest blocks.</summary>
    public void Kill()
    {
        Feed.Calls.Die();
        int lost = _world.Random.Next(3) == 0 ? _world.Random.Next(70) : _world.Random.Next(3);
        Model.Restart(lost, isFrozen: _plan.Kind == ClientKind.Geth && lost > 0 && _world.Random.Next(3) == 0);
    }

    /// <summary>Simulates another driver that advances the client on the true chain and sets its heads.</summary>
    public void Drive()
    {
        if (!Feed.Calls.IsUp || Model.IsStaged) return;
        _hasStrangeBlocks = true;
        _hadOtherDriver = true;
        DerivedChain chain = _world.Chain;
        ulong from = Math.Min(Model.Head.Number, chain.Tip.Number);
        while (Model.At(from) is { } block && !chain.IsBelow(block, chain.Tip)) from--;
        foreach (BlockId block in chain.Truth(from + 1).Take(100))
        {
            if (Model.NewPayload(block, chain.Block(block).Parent).Status != NodeStatusCode.Valid) return;
            BlockId? safe = block.Number >= chain.TrueSafe.Number ? chain.TrueSafe : null;
            Model.Choose(block, safe, safe is null ? null : chain.TrueFinalized);
        }
    }

    /// <summary>Simulates an operator following the advice in the status.</summary>
    public void Repair()
    {
        string text = Feed.Driver.Status.Text;
        if (BackTo().Match(text) is { Success: true } hex)
            Model.SetHead(ulong.Parse(hex.Groups[1].ValueSpan, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture));
        else if (UnwindTo().Match(text) is { Success: true } unwind)
            Model.SetHead(ulong.Parse(unwind.Groups[1].ValueSpan, CultureInfo.InvariantCulture));
        else if (text.Contains("from a snapshot", StringComparison.Ordinal)) RestoreSnapshot();
        else if (text.Contains("restart it", StringComparison.Ordinal)) Model.Restart(0);
        else return;
        _world.Trace.Add(_world.Scheduler.Now, $"{this} is repaired: {text}");
    }

    /// <summary>Simulates an operator who fixes the cause of false INVALID responses and resumes the client.</summary>
    public void Correct()
    {
        if (Model.Bad.Count == 0 && Feed.Memory.Refused is null) return;
        Model.Bad.Clear();
        Model.Restart(0);
        Model.Mistakes.Clear();
        Feed.Resume();
    }

    /// <summary>
    /// Checks that only a wrong block leads to a vote, that a client that got all its blocks from this service is never reported
    /// as ahead or externally driven, and that a client in consensus-layer mode never starts a staged sync, which can take hours.
    /// </summary>
    private void Check()
    {
        if (Model.Bad.Count == 0 && Feed.Driver.Report.Refused is { } vote)
            throw new SimulationException($"{this} votes against the valid block {vote}: {Feed.Driver.Status}");
        if (_hasStrangeBlocks) return;
        NodeStatus status = Feed.Driver.Status;
        if (status.State is NodeState.Ahead or NodeState.Standby)
            throw new SimulationException($"{this} got all of its blocks from here, but: {status}");
        if (Model.IsStaged && _plan.Mode == NodeSyncMode.ConsensusLayer)
            throw new SimulationException($"{this} was sent to its peers");
    }

    private void RestoreSnapshot()
    {
        DerivedChain chain = _world.Chain;
        ulong shared = Math.Min(Model.Head.Number, chain.Tip.Number);
        while (!chain.IsBelow(Model.At(shared)!.Value, chain.Tip)) shared--;
        Model.Restart(lost: (int)(Model.Head.Number - shared));
    }

    private void Fill(BlockId[] blocks)
    {
        foreach (BlockId block in blocks)
        {
            Model.NewPayload(block, _world.Chain.Block(block).Parent);
            if (block.Number % 32 == 0 || block == blocks[^1]) Model.Choose(block, null, null);
        }
    }

    /// <summary>Puts the client on a non-canonical branch that it considers finalized.</summary>
    private void Die()
    {
        _hasStrangeBlocks = true;
        int length = _world.Random.Next(1, Math.Min(100, (int)Model.Head.Number));
        BlockId[] branch = _world.Chain.Branch(Model.At(Model.Head.Number - (ulong)length)!.Value, length + 1);
        Fill(branch);
        Model.Choose(branch[^1], branch[_world.Random.Next(branch.Length)], branch[0]);
    }

    [GeneratedRegex("debug.setHead\\(\"0x([0-9a-f]+)")]
    private static partial Regex BackTo();

    [GeneratedRegex("(?:to-block|the hash of block) ([0-9]+)")]
    private static partial Regex UnwindTo();
}
