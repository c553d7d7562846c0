using OpSync.Contracts.Fetching;
using OpSync.Sync.Fetching;
using OpSync.Sync.Peers;

namespace OpSync.GrainSimulationKit;

/// <summary>Simulates an RPC endpoint, and how the silo's link sends batches to it and reads its receipts.</summary>
internal sealed class EndpointModel(GrainWorld world, PeerRecord record, EndpointPlan plan)
{
    private static readonly TimeSpan GrowWaitMax = TimeSpan.FromSeconds(2);

    private readonly TokenBucket? _quota = plan.Quota is { } rate ? new TokenBucket(rate, rate, world.Scheduler.Now) : null;
    private TimeSpan _busyUntil;

    public CallMeter Meter { get; } = new(limit: null);

    /// <summary>Number of calls that were sent, including the rejected ones.</summary>
    public int Calls { get; private set; }

    /// <summary>Called with each admitted request for receipts.</summary>
    public Action<GetReceiptsRequest>? ReceiptsAdmitted { get; set; }

    /// <summary>Called with the admitted requests for blocks, before they count as in flight.</summary>
    public Action<IReadOnlyList<BlockRequest>>? BlocksAdmitted { get; set; }

    private TimeSpan Now => world.Scheduler.Now;

    /// <summary>Sends a batch, and records its result in the meter.</summary>
    /// <param name="callBytes">The size of each call's response.</param>
    public void Send(int calls, long callBytes, TimeSpan timeLimit, Action<BatchResult> done, bool hangs = false)
    {
        Calls += calls;
        TimeSpan sentAt = Now;
        TimeSpan latency = record.Plan.Latency * (1 + (record.Plan.Jitter * record.Random.NextDouble()));
        world.Scheduler.After(latency, () =>
        {
            int served = calls > plan.BatchMax ? 0 : TakeQuota(calls);
            _busyUntil = (_busyUntil > Now ? _busyUntil : Now) + TimeSpan.FromSeconds(served / plan.Capacity);
            TimeSpan endsAt = (served == 0 ? Now : _busyUntil) + latency;
            bool isTooLarge = calls > plan.BatchMax || (calls > 1 && served * callBytes > plan.ResponseBytesMax);
            BatchResult result = hangs || endsAt - sentAt > timeLimit ? new(0, IsLate: true) : new(served, isTooLarge);
            TimeSpan left = (result.IsLate ? sentAt + timeLimit : endsAt) - Now;
            world.Scheduler.After(left > TimeSpan.Zero ? left : TimeSpan.Zero, () => End(result));
        });

        void End(BatchResult result)
        {
            bool hasFailed = result.IsLate || result.IsTooLarge;
            Meter.Record(new SentBatch(calls, Now - sentAt, hasFailed ? 0 : calls - result.Served) { HasFailed = hasFailed });
            done(result);
        }
    }

    public async Task<PeerResponse> FetchReceiptsAsync(GetReceiptsRequest request)
    {
        ReceiptsAdmitted?.Invoke(request);
        TimeSpan deadline = Now + request.TimeLimit;
        using BudgetLease lease = new(world.Budget, urgent: false);
        if (!await TryGrowAsync(request.BytesExpected, request.TimeLimit)) return new PeerResponse(FetchOutcome.OurFault);

        TimeSpan sentAt = Now;
        BatchResult result = await SendSomeAsync(request, deadline);
        if (result.IsLate && deadline - sentAt <= request.TimeLimit * 0.75) return new PeerResponse(FetchOutcome.OurFault);
        PeerResponse response = Respond(request, result) with { Elapsed = Now - sentAt };
        if (response.Outcome != FetchOutcome.Good) return response;
        long bytes = (long)result.Served * plan.ReceiptBytes;
        return await TryGrowAsync(Math.Max(0, bytes - lease.Count), GrowWaitMax)
            ? response with { Bytes = bytes }
            : new PeerResponse(FetchOutcome.OurFault) { Bytes = Math.Min(bytes, world.Plan.Budget) };

        async Task<bool> TryGrowAsync(long more, TimeSpan timeout)
        {
            if (more > world.Plan.Budget - ByteBudget.Reserve) return false;
            TaskCompletionSource<bool> taken = new();
            world.Budget.Take(more, urgent: false, request.EffectivePriority, timeout, taken.SetResult);
            if (!await taken.Task) return false;
            lease.Add(more);
            return true;
        }
    }

    private async Task<BatchResult> SendSomeAsync(GetReceiptsRequest request, TimeSpan deadline)
    {
        int first = Math.Min(request.Blocks.Length, Meter.BatchMax);
        for (int count = first; ; count /= 2)
        {
            TaskCompletionSource<BatchResult> sending = new();
            Send(count, plan.ReceiptBytes, deadline - Now, sending.SetResult, hangs: request.Height < plan.HangsBelow);
            BatchResult result = await sending.Task;
            if (result.IsTooLarge) continue;
            if (count < first && result.Served > 0) Meter.OnTooLarge(first);
            return result;
        }
    }

    private PeerResponse Respond(GetReceiptsRequest request, BatchResult result)
    {
        if (result.IsLate) return new PeerResponse(FetchOutcome.Timeout);
        if (result.Served == 0) return new PeerResponse(FetchOutcome.RateLimited);
        ulong lowest = record.Random.NextDouble() < plan.PrunedShare ? plan.PrunedBelow : 0;
        byte[]?[] lists =
        [
            .. request.Blocks.Select((b, i) => i < result.Served && b.Block.Number >= lowest ? plan.ReceiptsOf!(b.Block) : null),
        ];
        return Array.Exists(lists, static list => list is not null)
            ? new PeerResponse(FetchOutcome.Good, new ReceiptsResponse(lists))
            : request.WithDenial(new PeerResponse(FetchOutcome.NotFound), head: ulong.MaxValue);
    }

    private int TakeQuota(int calls)
    {
        int allowed = Math.Min(calls, _quota?.Available(Now) ?? calls);
        if (plan.RejectsBatches && allowed < calls) return 0;
        _quota?.TryTake(allowed, Now);
        return allowed;
    }
}

/// <param name="Served">Number of leading calls that the quota has allowed.</param>
/// <param name="IsLate">True if there was no response within the time limit.</param>
internal readonly record struct BatchResult(int Served, bool IsTooLarge = false, bool IsLate = false);
