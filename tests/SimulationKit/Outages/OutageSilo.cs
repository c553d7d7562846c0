using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.SimulationKit.Nodes;
using OpSync.Sync.Nodes;
using OpSync.Sync.Nodes.Engine;
using OpSync.Sync.Nodes.Tip;
using OpSync.Sync.Storing;

namespace OpSync.SimulationKit.Outages;

/// <summary>A silo with its own gossip, its last view of fork choice, and a production driver for each client.</summary>
internal sealed class OutageSilo
{
    private readonly OutageWorld _world;
    private readonly TipBuffer _tip = new();
    private NodeSyncTarget? _target;
    private TimeSpan _loadedAt;

    public OutageSilo(OutageWorld world, string name)
    {
        _world = world;
        Feeds = [.. world.Clients.Select(c => new Feed(this, world, c, $"{name} {c.Model.Name}")
        {
            Said = status =>
            {
                if (HasHeadGrain) world.Control.Reconciler.OnClientStatus(status with { Node = c.Model.Name }, Now);
            },
        })];
        _tip.BlockAdded += Notify;
    }

    public IReadOnlyList<SimFeed> Feeds { get; }

    public bool IsIsolated { get; set; }

    public bool MayBeReplaced { get; set; }

    public TimeSpan FrozenUntil { get; set; }

    private Instant Now => _world.Scheduler.Steady;

    private bool HasHeadGrain => !IsIsolated && _world.Outage != OutageKind.HeadGrainDown;

    private bool IsStoreHung => IsIsolated || _world.Outage == OutageKind.StoreHung;

    private bool HasStore => !IsStoreHung && _world.Outage != OutageKind.StoreDown;

    /// <summary>Receives a block, and fetches missing ancestors. A frozen silo finds the message in its socket later.</summary>
    public void Receive(L2BlockRef block) =>
        _world.Scheduler.After(_world.Short() + Max(FrozenUntil - _world.Scheduler.Now, TimeSpan.Zero), () =>
        {
            if (_tip.Find(block.Id) is not null) return;
            _tip.Add(new StoredBlock(block.Id.Number, block.Id.Hash, block.ParentHash, block.Timestamp, default));
            foreach (BlockId missing in _tip.FindMissing()) Receive(_world.Tree.Find(missing.Hash)!.Value);
        });

    /// <summary>Updates the view and the target as far as the head grain and the store are available.</summary>
    public async Task RefreshAsync()
    {
        if (!HasHeadGrain || _world.Scheduler.Now < FrozenUntil) return;
        ControlPath control = _world.Control;
        if (control.Reconciler.Heads is { ForkChoice: not null, Unsafe: { } head } heads)
        {
            _tip.SetView(new ForkChoiceView(head.Id, head.Block.ParentHash, heads.ContiguousHead, heads.Rejected));
        }

        if (!HasStore) return;
        _target = control.Stored is { } top
            ? await new NodeStepExecutor(control).FindTipAsync(top, control.Safe, control.Finalized) : null;
        _loadedAt = _world.Scheduler.Now;
        Notify();
    }

    public void Stop()
    {
        foreach (SimFeed feed in Feeds) feed.Stop();
    }

    private static TimeSpan Max(TimeSpan one, TimeSpan other) => one > other ? one : other;

    private void Notify()
    {
        foreach (SimFeed feed in Feeds) feed.Notify();
    }

    private sealed class Feed(OutageSilo silo, OutageWorld outages, OutageClient client, string name)
        : SimFeed(outages.Control, client, name, TimeSpan.FromMilliseconds(5))
    {
        private readonly OutageClient _client = client;

        public override SimCalls Calls { get; } = new SimEngineCalls(client.Model)
        {
            OnForkchoiceUpdate = update => client.Check(update, silo),
        };

        public override bool MayBeReplaced => silo.MayBeReplaced;

        protected override TimeSpan FrozenUntil => silo.FrozenUntil;

        protected override NodeDriver CreateDriver()
        {
            if (_client.IsPaused) return new PassiveNodeDriver(NodeKind.Engine, Memory.Refused, Now);
            EngineDriverOptions options = new()
            {
                Tip = outages.Plan.HasTipPath ? silo._tip : null,
                IsSoleDriver = outages.Plan.IsSoleDriver,
                BlockTime = TimeSpan.FromSeconds(1),
                Refused = Memory.Refused,
                Spread = outages.Random.NextDouble(),
            };
            return new EngineDriver(options, Now);
        }

        protected override Task<NodeSyncTarget?> FindTargetAsync() => Task.FromResult(
            silo._target is { } stale && outages.Scheduler.Now - silo._loadedAt > TimeSpan.FromSeconds(3)
                ? new NodeSyncTarget(stale.Top) : silo._target);

        protected override INodeStore StoreFor(NodeStep step) => new InterceptedStore(outages.Control, async () =>
        {
            if (step.Store == StoreAccess.None) throw new SimulationException($"{step} read the store");
            if (silo.HasStore) return;
            if (silo.IsStoreHung) await PassAsync(TimeSpan.FromSeconds(step.Store == StoreAccess.Brief ? 0.5 : 30));
            throw new IOException("store unavailable");
        });
    }

    private sealed class InterceptedStore(INodeStore inner, Func<Task> beforeRead) : INodeStore
    {
        public BlockId Genesis => inner.Genesis;

        public async ValueTask<CanonicalEntry?> FindAsync(ulong number) => await (await OpenAsync()).FindAsync(number);

        public async ValueTask<ulong> FindRunEndAsync(ulong number) => await (await OpenAsync()).FindRunEndAsync(number);

        public async ValueTask<StoredBlock?> GetAsync(BlockId block) => await (await OpenAsync()).GetAsync(block);

        public async ValueTask<IReadOnlyList<BlockLink>> ReadLinksAsync(BlockRange range) =>
            await (await OpenAsync()).ReadLinksAsync(range);

        private async Task<INodeStore> OpenAsync()
        {
            await beforeRead();
            return inner;
        }
    }
}
