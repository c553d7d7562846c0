using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Fetching;
using OpSync.Grains;
using OpSync.Libp2p.Protocols.RequestResponse;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Reading;
using OpSync.Modules.Heads.Tip;
using OpSync.Silo.Chains;
using OpSync.Silo.Fetching;
using OpSync.Silo.Http;
using OpSync.Sync.Peers;
using OpSync.Sync.Storing;

namespace OpSync.Modules.Fleet.Payloads;

/// <summary>Fills short gaps in a <see cref="TipBuffer"/>, such as a lost gossip message, without calling a grain.</summary>
/// <remarks>
/// A block is requested by the parent hash in its buffered child, so no source needs to be trusted. The store is tried first,
/// then clients of the fleet, then RPC endpoints. One request per chain is in flight.
/// </remarks>
internal sealed class LostBlockFetcher(
    JsonRpcClient rpc, TipBufferRegistry tips, NodeSourceTransport fleet, IOptionsMonitor<RpcEndpointLimits> limits,
    TimeProvider time, ILogger<LostBlockFetcher> log) : IReadBudget, IDisposable
{
    /// <summary>Gaps that are tried per round. The most recent one may be on a branch that no source serves.</summary>
    private const int GapsMax = 4;

    /// <summary>Messages are validated concurrently, so a parent may arrive just after its child.</summary>
    private static readonly TimeSpan ReorderDelay = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _stopping = new();
    private readonly HashSet<ulong> _watched = [];

    /// <summary>Starts filling the gaps of a chain, unless that has started already.</summary>
    /// <param name="store">A view whose reads fail quickly during an outage.</param>
    public void Watch(ServedChain chain, INodeStore store)
    {
        lock (_watched)
        {
            if (!_watched.Add(chain.Spec.ChainId)) return;
        }

        Channel<bool> added = Channel.CreateBounded<bool>(1);
        tips.GetTip(chain.Spec.ChainId).BlockAdded += () => added.Writer.TryWrite(true);
        _ = Task.Run(() => Loop.RunPeriodicAsync(
            RetryDelay, time, _ => RunAsync(chain, store, added.Reader), e => SharedLog.Failed(log, nameof(LostBlockFetcher), e),
            _stopping.Token));
    }

    public void Dispose() => _stopping.Cancel();

    /// <summary>During a store outage, pending writes may hold the whole memory budget, so it does not apply here.</summary>
    ValueTask IReadBudget.ExtendAsync(int moreBytes, CancellationToken cancellationToken) => ValueTask.CompletedTask;

    private static async Task<StoredBlock?> ReadStoredAsync(INodeStore store, BlockId block)
    {
        try
        {
            return await store.GetAsync(block).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            return null;   // the other sources do not depend on the store
        }
    }

    private async Task RunAsync(ServedChain chain, INodeStore store, ChannelReader<bool> added)
    {
        TipBuffer tip = tips.GetTip(chain.Spec.ChainId);
        LostBlockSources sources = new(chain, rpc, fleet, limits, time);
        await foreach (bool _ in added.ReadAllAsync(_stopping.Token).ConfigureAwait(false))
        {
            await Task.Delay(ReorderDelay, time, _stopping.Token).ConfigureAwait(false);
            while (tip.FindMissing() is [_, ..] missing)
            {
                if (await TryFetchAnyAsync(chain, store, missing, sources).ConfigureAwait(false)) continue;
                await Task.Delay(RetryDelay, time, _stopping.Token).ConfigureAwait(false);
                break;
            }
        }
    }

    private async Task<bool> TryFetchAnyAsync(
        ServedChain chain, INodeStore store, List<BlockId> missing, LostBlockSources sources)
    {
        foreach (BlockId block in missing.Take(GapsMax))
        {
            StoredBlock? found = await ReadStoredAsync(store, block).ConfigureAwait(false)
                ?? await RequestAsync(sources, block).ConfigureAwait(false);
            if (found is not null) tips.OnSignedBlock(chain.Spec, found);
            if (tips.GetTip(chain.Spec.ChainId).Find(block) is not null) return true;
        }

        return false;
    }

    private async Task<StoredBlock?> RequestAsync(LostBlockSources sources, BlockId block)
    {
        foreach (LostBlockSources.Source source in sources.Select())
        {
            StoredBlock? found = await RequestAsync(source.Client, block).ConfigureAwait(false);
            source.FailedAt = found is null ? time.GetTimestamp() : null;
            if (found is not null) return found;
        }

        return null;
    }

    private async Task<StoredBlock?> RequestAsync(RpcSyncClient client, BlockId block)
    {
        using CancellationTokenSource deadline = new(RequestTimeout, time);
        try
        {
            PeerResponse response = await client.QueryAsync(
                new GetAncestorsRequest(block.Hash, block.Number, Count: 1), this, deadline.Token).ConfigureAwait(false);
            return response.Value is CheckedBlock[] and [var found] && found.Id == block
                ? new StoredBlock(block.Number, block.Hash, found.ParentHash, found.Timestamp, found.Wire)
                : null;
        }
        catch (OperationCanceledException)
        {
            return null;
        }
    }
}
