using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Storing;
using OpSync.Grains.Storing;
using OpSync.Sync.Heads;
using OpSync.Sync.Heads.Choosing;
using OpSync.Sync.Storing;
using Orleans.Concurrency;

namespace OpSync.Grains.Heads;

/// <summary>Follows the tip of one chain with a <see cref="HeadLook"/>.</summary>
/// <remarks>
/// <code>
/// calls   heard   told   heard           each leaves its news and gets its answer at once
///           ▼      ▼       ▼
/// looks   [ look ──────── ][ look ]      one at a time; it takes what came since the former one
/// </code>
/// So nobody waits for a slow store, and no look writes over what came meanwhile.
/// </remarks>
[GrainType("heads"), Reentrant]
internal sealed class HeadGrain(
    [PersistentState("heads", GrainStorageNames.OpSync)] IPersistentState<StateBlob> state,
    IBlockStores stores, IHeadWatch watch, IHostApplicationLifetime lifetime, TimeProvider time, ILogger<HeadGrain> log)
    : GrainWithDocument<HeadDocument>(state, new Epoch(time)), IHeadGrain
{
    private static readonly TimeSpan TickPeriod = TimeSpan.FromMilliseconds(250);

    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(20);

    /// <summary>A look that is under way when the activation ends is waited for so long.</summary>
    private static readonly TimeSpan EndTime = TimeSpan.FromSeconds(2);

    /// <summary>Pause after a look that failed: the store does not come back sooner for being asked more.</summary>
    private static readonly TimeSpan RestTime = TimeSpan.FromSeconds(2);

    /// <summary>Gateways offer their sources twice a minute. If none did for so long, there are none any more. At a start, they
    /// may come later than the silos.</summary>
    private static readonly TimeSpan OfferTime = TimeSpan.FromMinutes(2), FirstOfferTime = TimeSpan.FromMinutes(10);

    private readonly HeadSilos _silos = new(time);
    private readonly SteadyTime _steady = new(time);   // for all that lasts a while: the time of day may be set
    private HeadNews _news = null!;   // with the state, at activation
    private HeadRanges _ranges = null!;
    private HeadLook _look = null!;
    private HeadSigners _signers = null!;
    private HeadSourceState _source = null!;
    private HeadTeller _teller = null!;
    private HeadGrainStore _store = null!;
    private HeadRecord _written = null!;
    private Task _looking = Task.CompletedTask;
    private (long Since, TimeSpan For) _offersAwaited;
    private long? _failedAt;   // the last look, and nobody has done one since
    private bool _hasNewSigner;
    private bool _isDue;
    private bool _isServed;
    private bool _isOver;

    private ulong ChainId => unchecked((ulong)this.GetPrimaryKeyLong());

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        if (watch.Find(ChainId) is not var (chain, following) || stores.Find(ChainId) is not { } store) return Task.CompletedTask;
        _isServed = true;
        _news = new HeadNews(ChainId, log);
        _ranges = new HeadRanges(ChainId, GrainFactory, watch, time, log);
        _store = new HeadGrainStore(store, chain, GrainFactory, () => _isOver);
        Follow(chain, following);
        this.RegisterGrainTimer(
            OnTick, new GrainTimerCreationOptions { DueTime = TickPeriod, Period = TickPeriod, KeepAlive = true });
        return Task.CompletedTask;
    }

    /// <summary>Begins with what is written down.</summary>
    private void Follow(ChainSpec chain, ChainFollowing following)
    {
        _written = Document.ToRecord();
        _look = new HeadLook(chain, following, _store, _ranges, WriteAsync, _written, _steady.Now);
        _signers = new HeadSigners(following, Document, time);
        _source = new HeadSourceState(following, time, ChainId)
        {
            Offered = _source?.Offered ?? [],
        };
        HeadTeller? former = _teller;
        _offersAwaited = (time.GetTimestamp(), former is null ? FirstOfferTime : OfferTime);
        _teller = new HeadTeller(chain, _look, _signers, _source, _silos, _ranges, Document.ToView(), time, log);
        _teller.Tell();
        former?.End();
    }

    public override async Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        if (!_isServed) return;
        await _looking.WaitAsync(EndTime, time, cancellationToken).ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        _isOver = true;
        if (!ReferenceEquals(_look.Record, _written)) await TryAsync(WriteAsync(_look.Record).AsTask());
    }

    public Task<SignerSet> Heard(HeardBlocks heard)
    {
        if (!_isServed || !_signers.IsFollowed) return Task.FromResult(new SignerSet(null));
        _silos.Take(heard);
        if (heard.Blocks.Length > 0) _source.Move();
        foreach (HeardBlock block in heard.Blocks)
        {
            _ranges.LastHeard = (block.Block.ParentHash, block.From);
            _news.Hear(block.Block);
        }

        if (heard.Blocks.Length > 0) Look();
        return Task.FromResult(_signers.Set with { OnlyLinked = _look.IsCareful });
    }

    public Task SourceTold(SourceNews news)
    {
        if (!_isServed) return Task.CompletedTask;
        _source.Take(news);
        SourceAgreement agreed = _source.Agree(_look.SignedAt);
        if (!agreed.IsEmpty && news.Problem is null) _news.Tell(agreed);
        return Task.CompletedTask;
    }

    public Task SignerRead(SignerNews news)
    {
        if (_isServed && _signers.Take(news) is { } changed)
        {
            Log.SignerChanged(log, ChainId, changed);
            _hasNewSigner = true;   // the next look writes it
        }

        return Task.CompletedTask;
    }

    public Task OfferSource(SourceOffer offer)
    {
        if (_isServed) _source.Offer(offer);
        return Task.CompletedTask;
    }

    /// <summary>The caller goes on with a chain that has the block: it waits for the look, and nobody waits for the
    /// caller.</summary>
    public async Task Reached(L2BlockRef block)
    {
        if (!_isServed) return;
        _news.Reach(block);
        _isDue = true;
        Look();
        for (int looks = 0; looks < 2; looks++) await _looking;   // the one under way does not know of it
    }

    public Task CalledInvalid(InvalidBlock claim)
    {
        if (_isServed)
            _news.Take(new ClientWord(claim.Node, claim.Client, claim.Machine ?? "", null, claim.Block, IsKept: true));
        return Task.CompletedTask;
    }

    public Task ClientStands(ClientStanding standing)
    {
        if (_isServed)
        {
            _news.Take(new ClientWord(
                standing.Node, standing.Client, standing.Machine ?? "", standing.Executed, standing.Refused, standing.Run,
                IsWitness: standing.IsWitness));
        }

        return Task.CompletedTask;
    }

    public Task Poke() => _isServed ? OnTick() : Task.CompletedTask;

    public Task<HeadsReport> GetReport() => Task.FromResult(MakeReport());

    public async Task<HeadsReport> Wait(long after, TimeSpan wait)
    {
        if (_isServed && _teller.Sequence > after) return MakeReport();

        // A silo that stops waits for all calls that are under way. So this one ends, and who calls again gets a short one.
        CancellationToken stopping = lifetime.ApplicationStopping;
        if (stopping.IsCancellationRequested) (wait, stopping) = (TickPeriod, default);
        Task changed = _isServed ? _teller.Changed : new TaskCompletionSource().Task;   // another silo may serve the chain soon
        await changed.WaitAsync(wait < WaitMax ? wait : WaitMax, time, stopping).ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        return MakeReport();
    }

    private Task OnTick()
    {
        if (_signers.IsFollowed) KeepWatch();
        _isDue = true;
        Look();
        _teller.Tell();   // the state changes with time, too
        return Task.CompletedTask;
    }

    private void KeepWatch()
    {
        ulong? height = _source.Ask ?? _look.Heads.Choice?.Ask;
        if (_look.Record.From is not null || _signers.IsAny || _source.IsAny)
            watch.Keep(ChainId, _source.Offered, _silos.IsSignerInDoubt, height);
        else if (_signers.IsAwaited) watch.Keep(ChainId, [], _silos.IsSignerInDoubt);
    }

    /// <summary>Begins a look, unless one is under way: the next one follows it if anything came meanwhile.</summary>
    private void Look()
    {
        bool isResting = _failedAt is { } failed && time.GetElapsedTime(failed) < RestTime;
        if (_looking.IsCompleted && !isResting) _looking = LookAsync();
    }

    private async Task LookAsync()
    {
        await Task.Yield();   // until _looking is this one
        try
        {
            if (watch.Find(ChainId) is var (chain, following) && !following.IsLike(_signers.Following))
            {
                await WriteAsync(_look.Record);   // nothing is told that may be forgotten
                Follow(chain, following);
            }

            _look.ClockSet = _steady.Set;
            await _news.GiveAsync(_look, _steady);
            if (_isDue) await TickAsync();
            _teller.Tell();
            if (_isDue || _news.HasSigned) _looking = LookAsync();
        }
        catch (Exception e)
        {
            if (_failedAt is null) Log.CallFailed(log, "chain", e);   // the next look finds the same again
            _failedAt = time.GetTimestamp();
        }
    }

    private async Task TickAsync()
    {
        _isDue = false;
        if (!_source.IsAny && time.GetElapsedTime(_offersAwaited.Since) >= _offersAwaited.For) _look.ForgetSources();
        _look.IsUnheard = _silos.AreUnheard(isNew: !_look.Record.Evidence.HasSpoken);
        foreach (string range in _look.Record.Filling.Keys.Order(StringComparer.Ordinal))
        {
            if ((await _ranges.FindAsync(range)).IsOver) _look.Wake();
        }

        await _look.TickAsync(_steady.Now);
        if (_hasNewSigner) await WriteAsync(_look.Record);
        _failedAt = null;
    }

    private async ValueTask WriteAsync(HeadRecord record)
    {
        Document = HeadDocument.Of(record, _teller.View, _look.Heads.Choice);
        _signers.Save(Document);
        bool hadNewSigner = _hasNewSigner;
        _hasNewSigner = false;
        try
        {
            await WriteAsync();
            _written = record;
        }
        catch
        {
            _hasNewSigner |= hadNewSigner;
            throw;
        }
    }

    private HeadsReport MakeReport() => _isServed
        ? _teller.MakeReport() : HeadsReport.Of(ChainId, 0, FollowState.Off, "This chain is not served here.");
}
