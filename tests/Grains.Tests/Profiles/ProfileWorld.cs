using System.Text.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Monitoring;
using OpSync.Modules.Heads.Following;
using OpSync.Modules.Health;
using OpSync.Modules.Health.Monitoring;
using OpSync.Silo.Http;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using OpSync.SimulationKit.Following;
using OpSync.Sync.Chains;
using OpSync.Sync.Storing;
using OpSync.TestKit;

namespace OpSync.Grains.Tests.Profiles;

/// <summary>A new installation with the shortest possible retention, which follows a <see cref="ProfileChain"/>.</summary>
internal sealed class ProfileWorld : IDisposable
{
    /// <summary>The step after a start, and after the source has finalized a block.</summary>
    private static readonly TimeSpan ShortStep = TimeSpan.FromSeconds(2);

    /// <summary>The step at other times. It is just below the lifetime of a source's report.</summary>
    private static readonly TimeSpan LongStep = TimeSpan.FromSeconds(28);

    /// <summary>No bound applies to a block that is finalized this soon after a start (ADR 20).</summary>
    private static readonly TimeSpan ObservationTime = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan SettlingTime = TimeSpan.FromSeconds(40);
    private static readonly TimeSpan Downtime = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan PruneInterval = TimeSpan.FromMinutes(10);
    private static readonly RetentionPolicy Retention = new(RetentionUnit.Blocks, 5_000);

    private readonly FakeTime _time = new(new DateTimeOffset(2027, 2, 1, 0, 0, 0, TimeSpan.Zero));
    private readonly JsonRpcClient _rpc;
    private readonly FollowOptions _options;
    private readonly HashSet<BlockId> _everStored = [];
    private readonly Queue<(ulong Number, DateTimeOffset At)> _awaited = [];   // finalized only by the source so far
    private HealthMonitorDocument _monitor = new();
    private ProfileProcess _process;
    private (ulong Number, DateTimeOffset At) _sourceFinalized;
    private ulong _safeAtStart;
    private DateTimeOffset _startedAt;
    private DateTimeOffset _prunedAt;

    public ProfileWorld(ChainProfile profile, ProfileSource kind, bool hasGossip)
    {
        ProcessClock = new ShiftedTime(_time);
        Chain = new ProfileChain(profile, Now);
        Source = new ProfileRpcHandler(Chain, kind, hasP2p: kind != ProfileSource.Supernode || !hasGossip, _time);
        _rpc = new JsonRpcClient(_time, handler: Source);
        SourceKind? configured = profile.HasInterop && kind == ProfileSource.LightOpNode ? SourceKind.Supernode : null;
        _options = new FollowOptions
        {
            Signer = hasGossip ? default(Address) : null,
            Sources = [new SourceEndpoint(ProfileRpcHandler.SourceUrl, configured, [])],
            L1 = kind == ProfileSource.ExecutionWithL1 ? ProfileRpcHandler.L1Url : null,
            Finality = FinalityMode.Proven,
        };
        Follower = new Follower(Chain.Tree, hash => Fetch(hash), new StoredChain(block => _everStored.Add(block)));
        Follower.Ranges.PageLength = 10_000;
        _process = Start();
    }

    /// <summary>OpSync's clock. Shifting it does not affect the chain or the source.</summary>
    public ShiftedTime ProcessClock { get; }

    public ProfileChain Chain { get; }

    public ProfileRpcHandler Source { get; }

    public Follower Follower { get; }

    public HeadsReport Heads => _process.Heads;

    public HealthSummary Health => _process.Health;

    public DateTimeOffset Now => _time.GetUtcNow();

    public TimeSpan Elapsed => _time.Elapsed;

    /// <summary>Uptime after which the process is killed and restarted; null for never.</summary>
    public TimeSpan? RestartInterval { get; set; }

    public bool IsStarting => Now - _startedAt < SettlingTime;

    /// <summary>Number of fetched blocks that had been stored and pruned before.</summary>
    public int Refetched { get; private set; }

    /// <summary>How long the oldest block that the source finalized during this process's life has waited for OpSync.</summary>
    public TimeSpan FinalityLag => _awaited.Select(a => Now - a.At).Append(TimeSpan.Zero).Max();

    /// <summary>The fraction of the sequencing window for which the oldest unsafe block has waited.</summary>
    public double WindowUsed => (Now - Chain.Spec.TimeOf(Source.Safe)) / Chain.Profile.BatchWindowTime;

    public BlockRange? Stored => Follower.Rows.Runs(new BlockRange(0, ulong.MaxValue)) is [_, ..] runs
        ? new BlockRange(runs[0].Range.First, runs[^1].Range.Last) : null;

    public async Task StepAsync()
    {
        if (Now - _startedAt >= RestartInterval) Restart();
        ulong previousTip = Chain.TipAt(Now);
        bool isFinalizing = _awaited.Count > 0 && Now - _sourceFinalized.At < SettlingTime;
        _time.Advance(IsStarting || isFinalizing ? ShortStep : LongStep);
        if (_options.Signer is not null) _process.ReceiveGossip(ProduceAbove(previousTip));
        await _process.TickAsync();
        TrackFinality();
        if (Now - _prunedAt >= PruneInterval) Prune();
    }

    public override string ToString() =>
        $"after {Elapsed}: {Health.Text} {string.Join(' ', Health.Troubles.Select(static i => $"{i.Code}: {i.Text}"))} "
        + $"Finalized {Heads.Finalized?.Id.Number} of {Source.Finalized}, waiting for {Follower.Heads.ForkChoice?.FinalityWait}.";

    public void Dispose()
    {
        _rpc.Dispose();
        Source.Dispose();
    }

    private ProfileProcess Start()
    {
        _startedAt = Now;
        _sourceFinalized = (Source.Finalized, Now);
        _safeAtStart = Source.Safe;
        _awaited.Clear();
        return new ProfileProcess(Chain.Spec, _options, Follower, _monitor, _rpc, ProcessClock);
    }

    private void Restart()
    {
        string stored = JsonSerializer.Serialize(_monitor, HealthDocumentJson.Default.HealthMonitorDocument);
        _monitor = JsonSerializer.Deserialize(stored, HealthDocumentJson.Default.HealthMonitorDocument)!;
        Follower.Persisted = HeadDocument.Of(Follower.Persisted, Follower.Heads).ToRecord();
        _time.Advance(Downtime);
        _process = Start();
    }

    private IEnumerable<L2BlockRef> ProduceAbove(ulong previousTip)
    {
        ulong tip = Chain.TipAt(Now);
        for (ulong number = previousTip + 1; number <= tip; number++) yield return Chain.Block(number);
    }

    /// <summary>A real range skips the blocks that are stored, so those do not count.</summary>
    private L2BlockRef Fetch(Hash32 hash)
    {
        L2BlockRef block = Chain.Block(hash);
        if (_everStored.Contains(block.Id) && !Follower.Rows.Has(hash)) Refetched++;
        return block;
    }

    private void TrackFinality()
    {
        if (Source.Finalized > _sourceFinalized.Number)
        {
            _sourceFinalized = (Source.Finalized, Now);

            // A block that was batched before the start also waits until the source finalizes another batch.
            TimeSpan grace = Source.Finalized <= _safeAtStart ? Chain.Profile.BatchInterval + ProfileChain.Epoch : TimeSpan.Zero;
            if (Source.Finalized == _safeAtStart) grace += Chain.Profile.L1FinalityDelay;
            if (Now - _startedAt > ObservationTime) _awaited.Enqueue((Source.Finalized, Now + grace));
        }

        while (_awaited.TryPeek(out var oldest) && oldest.Number <= Heads.Finalized?.Id.Number) _awaited.Dequeue();
    }

    private void Prune()
    {
        _prunedAt = Now;
        if (Stored is not { } stored) return;
        ulong end = Retention.FindEnd(Chain.Spec, 0, stored.First, stored.Last, Heads.ProofFrom);
        if (end > stored.First) Follower.Rows.Lose(new BlockRange(stored.First, end - 1));
    }
}
