using OpSync.Codec.OpStack;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Sync.Fetching;
using OpSync.Sync.Peers;
using OpSync.Sync.Storing;

namespace OpSync.GrainSimulationKit;

/// <summary>Simulates the silo's connection to one peer, its requests, and the verifier.</summary>
internal sealed class LinkModel(GrainWorld world, PeerRecord record)
{
    /// <summary>Limits as in the silo.</summary>
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RoomWaitMax = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan GrowWaitMax = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan VerifyTime = TimeSpan.FromMilliseconds(1);

    /// <summary>Maximum number of responses that are still read after their deadline.</summary>
    private const int LateMax = 4;

    /// <summary>
    /// First branch ID with the newer payload layout. The hash covers the layout, so these blocks must differ from those of all
    /// other branches.
    /// </summary>
    private const ulong NewerForks = 10_000_000;

    private readonly List<Request> _requests = [];
    private int _late;
    private readonly Queue<(Request Request, Answer Answer)> _line = new();
    private readonly PeerKey _peer = new(record.Plan.Name);
    private bool _lineBusy;
    private long _epoch;
    private bool _isDialled, _isTelling, _isStale;

    /// <summary>Null unless the peer is an RPC endpoint.</summary>
    public EndpointModel? Endpoint { get; } = record.Plan.Endpoint is { } plan ? new EndpointModel(world, record, plan) : null;

    /// <summary>True while the peer is banned or blocked.</summary>
    public bool IsKeptOut { get; set; }

    public bool IsUp => _isDialled && !IsKeptOut && record.IsReachable;

    /// <summary>Number of in-flight requests.</summary>
    public int Open { get; private set; }

    /// <summary>Opens the connection for an activation of the peer grain.</summary>
    public void Dial(long epoch)
    {
        if (epoch < _epoch) return;
        (_epoch, _isDialled) = (epoch, true);
        Change();
    }

    /// <summary>Releases the connection when the activation ends.</summary>
    public void Release(long epoch)
    {
        if (epoch < _epoch) return;
        _isDialled = false;
        EndAll(FetchOutcome.OurFault);
    }

    public void KeepOut()
    {
        (IsKeptOut, _isDialled) = (true, false);
        EndAll(FetchOutcome.Failed);
    }

    /// <summary>Reports the connection status to the peer grain, retrying until it succeeds.</summary>
    public void Change()
    {
        if (!IsUp) EndAll(FetchOutcome.Failed);
        _isStale = _isDialled;
        if (_isTelling) return;
        _isTelling = true;
        world.Scheduler.After(TimeSpan.Zero, () => _ = ReportStateAsync());
    }

    /// <summary>Starts requests.</summary>
    public void Fetch(RangeKey range, IReadOnlyList<BlockRequest> items, ReplyTimeout timeout)
    {
        record.Granted += items.Count;
        Endpoint?.BlocksAdmitted?.Invoke(items);
        foreach (Request old in _requests.Where(r => r.Range.ChainId == range.ChainId
            && r.Range.RangeId == range.RangeId && r.Range.Generation < range.Generation).ToArray())
            End(old, FetchOutcome.OurFault);

        List<Request> batch = [];
        foreach (BlockRequest item in items)
        {
            Request request = new(range, item, timeout.For(item.SizeExpected));
            _requests.Add(request);
            Open++;
            request.StopWaiting = world.Budget.Take(item.SizeExpected, item.Urgent, item.Priority, RoomWaitMax, taken =>
            {
                if (taken) request.Reserved += item.SizeExpected;
                if (request.IsEnded) GiveBack(request);
                else if (!taken) End(request, FetchOutcome.OurFault);
                else Send(request, batch);
            });
        }

        PeerPolicyOptions options = world.Plan.PeerOptions;
        if (Endpoint is not null) options = new RpcEndpointLimits().Over(options);
        Checks.Require(Open <= options.InFlightMax || FitsBytes(), $"{_peer} has {Open} requests open");

        bool FitsBytes() => record.Plan.IsOpSync
            && _requests.Sum(r => (long)world.Plan.Chain(r.Range.ChainId).Block(r.Item.Number, 0).Size) is > 0 and var bytes
            && bytes <= options.InFlightBytesMax;
    }

    /// <summary>Ends the requests of a range.</summary>
    public void Cancel(RangeKey range)
    {
        foreach (Request request in _requests.Where(r => r.Range.ChainId == range.ChainId
            && r.Range.RangeId == range.RangeId && r.Range.Generation <= range.Generation).ToArray())
            End(request, FetchOutcome.OurFault);
    }

    /// <summary>Ends single requests.</summary>
    public void Cancel(RangeKey range, IReadOnlyList<ulong> requestIds)
    {
        foreach (Request request in _requests.Where(r => r.Range == range && requestIds.Contains(r.Item.RequestId)).ToArray())
            End(request, FetchOutcome.OurFault);
    }

    private void EndAll(FetchOutcome outcome)
    {
        foreach (Request request in _requests.ToArray()) End(request, outcome);
    }

    private async Task ReportStateAsync()
    {
        while (_isStale) await world.TryAsync(ReportOnceAsync, TimeSpan.FromSeconds(1));
        _isTelling = false;

        Task ReportOnceAsync()
        {
            _isStale = false;
            PeerPlan plan = record.Plan;
            ulong[] chains = [.. world.Plan.Chains.Select(static c => c.Id).Where(plan.Serves)];
            return world.Silo.Grains.GetPeer(plan.Name).LinkChanged(
                new LinkState(
                    IsUp, IsUp ? "" : "cannot be reached", Identified: true, chains, "",
                    plan.IsOpSync || Endpoint is not null, plan.HeadersMax > 0 ? chains : null, plan.Site)
                {
                    ServesRuns = Endpoint is not null,
                },
                _epoch);
        }
    }

    /// <param name="batch">The requests of the same grant that are about to be sent to an endpoint.</param>
    private void Send(Request request, List<Request> batch)
    {
        if (!IsUp)
        {
            End(request, FetchOutcome.NotAsked);
            return;
        }

        record.BadUntilAside = record.Bad + 1;
        record.Requests++;
        (ulong, ulong) height = (request.Range.ChainId, request.Item.Number);
        record.Asked[height] = record.Asked.GetValueOrDefault(height) + 1;
        request.SentAt = world.Scheduler.Now;
        world.Trace.Add(world.Scheduler.Now, "ask", _peer.Value, request.Item.Number, request.Item.RequestId);
        if (request.Timeout < ReadTimeout) world.Scheduler.After(request.Timeout, () => BecomeLate(request));
        world.Scheduler.After(ReadTimeout, () => End(request, FetchOutcome.Timeout));
        if (world.Chance.Roll(world.Plan.Resets))
        {
            world.Scheduler.After(Way() * 2, () => End(request, FetchOutcome.Failed));
            return;
        }

        if (record.Plan.Manner is PeerBehavior.Silent or PeerBehavior.Trickling) return;
        if (Endpoint is null)
        {
            world.Scheduler.After(Way(), () => Arrive(request));
            return;
        }

        batch.Add(request);
        world.Scheduler.After(TimeSpan.Zero, () =>
        {
            foreach (Request[] some in batch.Chunk(Endpoint.Meter.BatchMax)) SendBatch(some);
            batch.Clear();
        });
    }

    /// <summary>After a batch that is too large, each of its blocks is requested alone.</summary>
    private void SendBatch(Request[] batch)
    {
        int blockBytes = world.Plan.Chain(batch[0].Range.ChainId).Block(batch[0].Item.Number).Size;
        Endpoint!.Send(batch.Length, blockBytes, ReadTimeout, result =>
        {
            if (result.IsTooLarge) Endpoint.Meter.OnTooLarge(batch.Length);
            foreach ((int index, Request request) in batch.Index().Where(r => !result.IsLate && !r.Item.IsEnded))
            {
                request.FirstByte = world.Scheduler.Now - request.SentAt;
                if (result.IsTooLarge) SendBatch([request]);
                else Complete(request, index < result.Served ? Decide(request) : new Answer(FetchOutcome.RateLimited, null));
            }
        });
    }

    /// <summary>Handles a request at the peer: computes the response and when its first byte arrives.</summary>
    private void Arrive(Request request)
    {
        if (request.IsEnded) return;
        TimeSpan now = world.Scheduler.Now;
        (TimeSpan servedAt, bool isServed) = record.Server.Admit("us", now);
        Answer answer = isServed ? Decide(request) : new Answer(FetchOutcome.Failed, null);
        bool slow = record.Random.NextDouble() < record.Plan.SlowShare;
        TimeSpan way = slow ? Way() + (2 * record.Plan.Latency * (record.Plan.SlowFactor - 1)) : Way();
        world.Scheduler.After(servedAt + way - now, () => Transmit(request, answer));
    }

    /// <summary>
    /// Queues a response on the peer's shared connection. Responses are sent sequentially, and abandoned ones are skipped.
    /// </summary>
    private void Transmit(Request request, Answer answer)
    {
        request.FirstByte = world.Scheduler.Now - request.SentAt;
        _line.Enqueue((request, answer));
        if (!_lineBusy) TransmitNext();
    }

    private void TransmitNext()
    {
        while (_line.TryDequeue(out (Request Request, Answer Answer) next))
        {
            if (next.Request.IsEnded) continue;
            _lineBusy = true;
            world.Scheduler.After(TimeSpan.FromSeconds((next.Answer.Block?.Size ?? 16) / record.Plan.BytesPerSecond), () =>
            {
                _lineBusy = false;
                Complete(next.Request, next.Answer);
                if (!_lineBusy) TransmitNext();
            });
            return;
        }
    }

    private Answer Decide(Request request)
    {
        SimChain chain = world.Plan.Chain(request.Range.ChainId);
        ulong number = request.Item.Number;
        PeerPlan plan = record.Plan;
        bool holds = plan.Holds(number) && plan.Serves(chain.Id);
        return plan.Manner switch
        {
            PeerBehavior.Truncating => new Answer(FetchOutcome.Failed, null),
            PeerBehavior.Absent => new Answer(FetchOutcome.NotFound, null),
            PeerBehavior.Failing when number % 2 == 1 => new Answer(FetchOutcome.Failed, null),
            PeerBehavior.WrongNumber => new Answer(FetchOutcome.Malformed, null),
            PeerBehavior.Junk when number % 2 == 1 => new Answer(FetchOutcome.Malformed, null),
            _ when !holds => new Answer(FetchOutcome.NotFound, null),
            PeerBehavior.Garbage =>
                new Answer(FetchOutcome.Good, chain.Block(number, (ulong)record.Random.Next(1_000, 1_000_000))),
            PeerBehavior.NewerFork => new Answer(FetchOutcome.Malformed, null, Gap(chain, number, NewerForks + plan.Fork)),
            _ when number >= world.ForkMissingFrom => new Answer(FetchOutcome.Malformed, null, Gap(chain, number, fork: 0)),
            PeerBehavior.Fork => new Answer(FetchOutcome.Good, chain.Block(number, plan.Fork)),
            PeerBehavior.HalfFork when number % 2 == 1 => new Answer(FetchOutcome.Good, chain.Block(number, plan.Fork)),
            _ => new Answer(FetchOutcome.Good, chain.Block(number, world.Branch)),
        };
    }

    /// <summary>Returns the verifier's finding for a block with the layout of a hardfork that the local rules lack.</summary>
    private static ChainRulesMismatch Gap(SimChain chain, ulong number, ulong fork)
    {
        ulong time = chain.Block(number).Timestamp;
        return new ChainRulesMismatch(
            ChainRulesMismatchKind.NewerFork, number, chain.Hash(number, fork),
            Fork.Isthmus, IsForkSet: false, time, time, BlockTime: 0);
    }

    /// <summary>Reports a timeout when the policy's deadline passes. A response that arrives later is still used.</summary>
    private void BecomeLate(Request request)
    {
        if (request.IsEnded) return;
        if (_late == LateMax)
        {
            End(request, FetchOutcome.Timeout);
            return;
        }

        _late++;
        Open--;
        request.IsLate = true;
        ReportOutcome(request, FetchOutcome.Timeout, null, 0, request.Timeout, late: false);
    }

    private void Complete(Request request, Answer answer)
    {
        if (request.IsEnded) return;
        int more = (answer.Block?.Size ?? 0) - (int)request.Reserved;
        if (more <= 0)
        {
            Verify(request, answer);
            return;
        }

        request.StopWaiting = world.Budget.Take(more, request.Item.Urgent, request.Item.Priority, GrowWaitMax, taken =>
        {
            if (taken) request.Reserved += more;
            if (request.IsEnded) GiveBack(request);
            else if (taken) Verify(request, answer);
            else End(request, FetchOutcome.OurFault);
        });
    }

    /// <summary>Releases a completed request from the connection and passes the response to the verifier.</summary>
    private void Verify(Request request, Answer answer)
    {
        if (answer.Block is not { } block)
        {
            End(request, answer.Outcome, answer.Gap);
            return;
        }

        Finish(request);
        TimeSpan elapsed = world.Scheduler.Now - request.SentAt;
        world.Scheduler.After(VerifyTime, () => _ = HandOverAsync(request, block, elapsed));
    }

    /// <summary>A block with the hash that its range knew goes to the store, any other into quarantine.</summary>
    private async Task HandOverAsync(Request request, BlockRecord block, TimeSpan elapsed)
    {
        (RangeKey range, BlockRequest item) = (request.Range, request.Item);
        SimChain chain = world.Plan.Chain(range.ChainId);
        bool isOfChain = block.Hash == chain.Hash(block.Number) || block.Hash == chain.Hash(block.Number, SimChain.Next);
        if (isOfChain) record.Blocks++;
        else record.Lies.Add(block.Id);
        world.BytesFetched += block.Size;
        BudgetLease paid = new(world.Budget, item.Urgent);
        paid.Add(request.Reserved);
        paid.TrySet(block.Size);
        bool isQueued = block.Hash == item.Trusted && world.Writer.TryEnqueue(
            new StoreJob(range.ChainId, new AppendItem(SimChain.ToStored(block), item.Rank), range, paid));
        if (!isQueued && !await HoldAsync(range.ChainId, block, paid))
        {
            ReportOutcome(request, FetchOutcome.OurFault, null, block.Size, elapsed, request.IsLate);
            return;
        }

        ReportOutcome(request, FetchOutcome.Good, block, block.Size, elapsed, request.IsLate, isQueued: isQueued);
    }

    /// <summary>
    /// Ownership of the memory lease shows whether the grain took the block, because a call can succeed without a response.
    /// </summary>
    private async Task<bool> HoldAsync(ulong chain, BlockRecord block, BudgetLease paid)
    {
        HoldVerdict verdict = HoldVerdict.Refused;
        HeldPayload payload = new(block.Hash, block.ParentHash, block.Timestamp, []) { Lease = paid };
        await world.TryAsync(
            async () => verdict = await world.Silo.Grains.GetBlock(chain, block.Number).Hold(payload), default, triesMax: 1);
        return !paid.TryReturn() || verdict != HoldVerdict.Refused;
    }

    private void End(Request request, FetchOutcome outcome, ChainRulesMismatch? gap = null)
    {
        if (request.IsEnded) return;
        Finish(request);
        request.StopWaiting?.Invoke();
        GiveBack(request);
        if (request.IsLate && outcome != FetchOutcome.Malformed) return;
        ReportOutcome(
            request, outcome, null, 0,
            request.SentAt > TimeSpan.Zero ? world.Scheduler.Now - request.SentAt : TimeSpan.Zero, request.IsLate, gap);
    }

    private void Finish(Request request)
    {
        request.IsEnded = true;
        _requests.Remove(request);
        if (request.IsLate) _late--;
        else Open--;
    }

    private void ReportOutcome(
        Request request, FetchOutcome outcome, BlockRecord? block, int bytes,
        TimeSpan elapsed, bool late, ChainRulesMismatch? gap = null, bool isQueued = false)
    {
        record.Ended[outcome] = record.Ended.GetValueOrDefault(outcome) + 1;
        world.Trace.Add(world.Scheduler.Now, outcome.ToString(), _peer.Value, request.Item.Number, request.Item.RequestId);
        world.Reports.Post(
            request.Range, new FetchReply(request.Item.RequestId, _peer, request.Item.Number, outcome, block, gap, isQueued));
        world.Reports.Post(_peer, new CompletedRequest(
            outcome, bytes, elapsed, request.FirstByte, late, request.Range.ChainId, request.Item.Number, gap,
            AwaitsVerification: outcome == FetchOutcome.Good));
    }

    private void GiveBack(Request request)
    {
        long bytes = request.Reserved;
        if (bytes == 0) return;
        request.Reserved = 0;
        world.Budget.Return(bytes, request.Item.Urgent);
    }

    private TimeSpan Way() => record.Plan.Latency * (1 + (record.Plan.Jitter * record.Random.NextDouble()));

    private readonly record struct Answer(FetchOutcome Outcome, BlockRecord? Block, ChainRulesMismatch? Gap = null);

    private sealed class Request(RangeKey range, BlockRequest item, TimeSpan timeout)
    {
        public RangeKey Range => range;

        public BlockRequest Item => item;

        public long Reserved { get; set; }

        public TimeSpan SentAt { get; set; }

        public bool IsEnded { get; set; }

        public TimeSpan Timeout => timeout;

        public bool IsLate { get; set; }

        public TimeSpan FirstByte { get; set; }

        public Action? StopWaiting { get; set; }
    }
}
