using OpSync.Contracts.Fetching;
using OpSync.Contracts.Receipts;
using OpSync.Grains.Fetching;
using OpSync.Silo.Fetching;
using OpSync.Sync.Fetching;
using OpSync.Sync.Receipts;

namespace OpSync.Modules.State.Receipts;

/// <summary>Executes the steps of each <see cref="ReceiptDownload"/> of a silo. Thread-safe.</summary>
internal sealed class ReceiptDownloader(SourceFailoverClient client, IByteBudget budget, TimeProvider time)
{
    /// <summary>A stream that has caught up does not queue behind its caller's backfills.</summary>
    private const int CaughtUpPriority = 1;

    private readonly Lock _lock = new();
    private readonly DenialTracker _denials = new();
    private readonly long _created = time.GetTimestamp();

    /// <param name="findSources">Returns the chain's current data sources, best first.</param>
    /// <returns>The receipts, and the data source that served the last of them.</returns>
    public async Task<(ReceiptsPage Page, PeerKey? Latest)> DownloadAsync(
        ulong chainId, WantedReceipts wanted, Func<Task<IReadOnlyList<ReceiptSource>>> findSources)
    {
        ReceiptDownload download = new(wanted.Blocks.Length, wanted.IsNew, wanted.Stream is not null, wanted.BytesMax);
        byte[]?[] lists = new byte[]?[wanted.Blocks.Length];
        long started = time.GetTimestamp();
        using BudgetLease lease = new(budget, urgent: false);
        ReceiptStep step = download.Next(await findSources(), TimeSpan.Zero);

        // Lists that do not fit in the budget are returned at once, instead of being held during further requests.
        while (step is not ReceiptStep.End && lease.TrySet(lists.Sum(static list => list?.Length ?? 0L)))
        {
            if (step is ReceiptStep.Wait wait) await Task.Delay(wait.Delay, time);
            if (step is ReceiptStep.Request request)
            {
                GetReceiptsRequest call = ToCall(request, wanted, age: time.GetElapsedTime(started));
                download.OnReply(request, Accept(await client.SendAsync(chainId, request.Source, call), request.Places, lists));
            }

            step = download.Next(await findSources(), time.GetElapsedTime(started));
        }

        return (ToPage(step as ReceiptStep.End ?? new ReceiptStep.End(), wanted.Blocks, lists), download.Latest);
    }

    private static GetReceiptsRequest ToCall(ReceiptStep.Request request, WantedReceipts wanted, TimeSpan age) =>
        new(Array.ConvertAll(request.Places, place => wanted.Blocks[place]))
        {
            Caller = wanted.Stream?.Caller,
            Priority = wanted.Stream is { IsHistory: false } ? CaughtUpPriority : 0,
            IsUrgent = wanted.IsNew,
            Age = age,
            BytesMax = (int)request.BytesMax,
            TimeLimit = request.TimeLimit,
            ChecksHead = request.ChecksHead,
        };

    /// <summary>Adds the lists of a response to those of the download.</summary>
    private static ReceiptReply Accept(PeerResponse response, int[] places, byte[]?[] lists)
    {
        byte[]?[] received = (response.Value as ReceiptsResponse)?.Lists ?? [];
        int[] sizes = new int[received.Length];
        for (int i = 0; i < received.Length; i++)
        {
            if (received[i] is not { Length: <= GetReceiptsRequest.ListBytesMax } list) continue;
            lists[places[i]] = list;
            sizes[i] = list.Length;
        }

        return new ReceiptReply(response.Outcome, sizes)
        {
            IsDenial = response.Value is ReceiptsDenial,
            IsOversized = response.Value is OversizedReceipts || received is [{ Length: > GetReceiptsRequest.ListBytesMax }, ..],
            RetryAfter = response.RetryAfter,
            Problem = response.Problem,
        };
    }

    private ReceiptsPage ToPage(ReceiptStep.End end, ReceiptsBlockRef[] blocks, byte[]?[] lists)
    {
        string problem = end.Fault switch
        {
            ReceiptsFault.NoSource =>
                "no execution client, RPC endpoint or devp2p peer is configured to serve this chain's receipts",
            ReceiptsFault.TooLarge => $"the receipts exceed the limit of {GetReceiptsRequest.JsonBytesMax >> 20} MiB as JSON, "
                + $"or {GetReceiptsRequest.ListBytesMax >> 20} MiB in binary form",
            _ => FetchOutcomes.ForCallers(end.Problem),
        };
        lock (_lock)
        {
            for (int i = 0; i < lists.Length; i++)
            {
                if (lists[i] is not null) _denials.Forget(blocks[i].Block.Hash);
            }

            bool isRecentDenial = end.Fault == ReceiptsFault.Denied
                && !_denials.Record(blocks[Array.IndexOf(lists, null)].Block.Hash, time.GetElapsedTime(_created));
            return new ReceiptsPage(lists, problem, isRecentDenial ? ReceiptsFault.Unavailable : end.Fault);
        }
    }
}
