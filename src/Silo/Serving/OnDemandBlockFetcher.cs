using Microsoft.Extensions.Logging;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Ranges;
using OpSync.Grains;
using OpSync.Grains.Fetching;
using OpSync.Libp2p.Identity;
using OpSync.Silo.Chains;
using OpSync.Silo.Peers;
using OpSync.Sync.Fetching;

namespace OpSync.Silo.Serving;

/// <summary>
/// Fetches blocks that a peer requests and that are not stored here, because an op-node abandons its whole range after one "not
/// found".
/// </summary>
/// <remarks>
/// <code>
/// requested ──► arrives by gossip or range sync?  ──► served
///          └──► another peer has it?  ──► trusted: stored, within the disk's reserve and the caller quota
///                                    └──► not trusted: forwarded, but not stored
/// </code>
/// The requesting peer verifies the block against its own chain anyway. Concurrent requests for a block share one search.
/// </remarks>
internal sealed class OnDemandBlockFetcher(
    PeerLinks links, SignerDirectory signers, SourceFailoverClient client, IGrainFactory grains, TimeProvider time,
    ILogger<OnDemandBlockFetcher> log)
{
    /// <summary>Maximum number of concurrent searches. Further requests get "not found" immediately.</summary>
    private const int SearchesMax = 64;

    /// <summary>How many peers are tried for one block, and for how long.</summary>
    private static readonly SourceRetryOptions Retry = new(TimeSpan.FromSeconds(4)) { SourcesMax = 3 };

    /// <summary>Timeout for a search. An op-node waits 10 s for its response.</summary>
    private static readonly TimeSpan SearchTimeout = TimeSpan.FromSeconds(8);

    /// <summary>How long to wait for a block that is already in flight before requesting it from other peers.</summary>
    private static readonly TimeSpan ArrivalGracePeriod = TimeSpan.FromMilliseconds(500);

    /// <summary>Timeout for checking the caller quota, which leaves time to forward the block.</summary>
    private static readonly TimeSpan AdmissionTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Interval for polling the store.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private readonly Lock _lock = new();
    private readonly Dictionary<(ulong ChainId, ulong Number), Task<byte[]?>> _searches = [];

    /// <summary>Searches for a block, or joins a search in progress.</summary>
    /// <returns>The block as a success response of payload_by_number; null if it was not found.</returns>
    public async ValueTask<byte[]?> FindAsync(
        ServedChain chain, ulong number, PeerId requester, CancellationToken cancellationToken)
    {
        (ulong, ulong) key = (chain.Spec.ChainId, number);
        long now = time.GetUtcNow().ToUnixTimeSeconds();
        if (now < 0 || number > (chain.Spec.ExpectedNumberAt((ulong)now) ?? 0)) return null;   // not produced yet

        // An OpSync peer immediately tries other peers, so a search would only delay it.
        if (!chain.Options.Following.IsOn || links.IsOpSync(requester)) return null;
        bool canCome = signers.Get(chain.Spec.ChainId).Current is not null
            || links.Serving(chain.Spec.ChainId).Any(p => p.Value != requester.ToString());
        if (!canCome) return null;
        Task<byte[]?>? search;
        lock (_lock)
        {
            if (!_searches.TryGetValue(key, out search))
            {
                if (_searches.Count == SearchesMax) return null;
                _searches[key] = search = Task.Run(() => SearchAsync(chain, number, requester), CancellationToken.None);
                _ = search.ContinueWith(_ => { lock (_lock) _searches.Remove(key); }, TaskScheduler.Default);
            }
        }

        return await search.WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    private async Task<byte[]?> SearchAsync(ServedChain chain, ulong number, PeerId requester)
    {
        using CancellationTokenSource deadline = new(SearchTimeout, time);
        long started = time.GetTimestamp();
        Task<byte[]?>? fetching = null;
        try
        {
            while (true)
            {
                await Task.Delay(PollInterval, time, deadline.Token).ConfigureAwait(false);
                if (await chain.Store.GetAsync(number, TrustRank.Signed, deadline.Token).ConfigureAwait(false) is { } block)
                    return block.WireArray;
                if (fetching is { IsCompletedSuccessfully: true } && await fetching.ConfigureAwait(false) is { } wire)
                    return wire;
                if (fetching is null && time.GetElapsedTime(started) >= ArrivalGracePeriod)
                    fetching = FetchAsync(chain, number, requester, deadline.Token);
            }
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            return null;
        }
    }

    private async Task<byte[]?> FetchAsync(ServedChain chain, ulong number, PeerId requester, CancellationToken cancellationToken)
    {
        PeerKey[] peers = [.. links.Serving(chain.Spec.ChainId).Where(p => p.Value != requester.ToString())];
        int first = peers.Length == 0 ? 0 : (int)(number % (ulong)peers.Length);   // spreads requests across peers
        await foreach ((_, PeerResponse response) in client.SendAsync(
            chain.Spec.ChainId, new GetBlockRequest(number), Retry, [.. peers[first..], .. peers[..first]], cancellationToken)
            .ConfigureAwait(false))
        {
            if (response.Value is not (CheckedBlock[] and [var block])) continue;

            try
            {
                if (await AcceptAsync(chain, block, cancellationToken).ConfigureAwait(false)) return block.Wire;
            }
            catch (Exception e) when (!cancellationToken.IsCancellationRequested)
            {
                SharedLog.DeliveryFailed(log, nameof(PostedBlock), 1, e);
            }
        }

        return null;
    }

    /// <summary>Stores a block if its stored child verifies it, and peers may add to the store.</summary>
    /// <returns>False if it conflicts with stored blocks, so that it must not be forwarded.</returns>
    private async Task<bool> AcceptAsync(ServedChain chain, CheckedBlock block, CancellationToken cancellationToken)
    {
        ulong number = block.Id.Number;
        IReadOnlyList<BlockRun> above = await chain.Store
            .GetRunsAsync(new BlockRange(number + 1, number + 1), TrustRank.Signed, cancellationToken).ConfigureAwait(false);
        if (above is not [var child]) return true;
        if (child.FirstParentHash != block.Id.Hash) return false;
        if (!await AdmitAsync(chain, block, cancellationToken).ConfigureAwait(false)) return true;

        PostedBlock posted = new(
            block.Id.Hash, block.ParentHash, block.Timestamp, block.Wire, TrustRank.None, SkipQuarantine: true);
        BlockPostResult result = await grains.GetBlock(chain.Spec.ChainId, number).Post(posted).ConfigureAwait(false);
        return result.Outcome != BlockPostOutcome.Contradicted;
    }

    private async Task<bool> AdmitAsync(ServedChain chain, CheckedBlock block, CancellationToken cancellationToken)
    {
        try
        {
            if (await chain.Store.CheckCallerSpaceAsync(cancellationToken).ConfigureAwait(false) is not null) return false;
            return chain.Options.CallerQuota is null || await grains.GetChainStore(chain.Spec.ChainId)
                .AdmitBlock(block.Id.Number, block.Wire.Length).WaitAsync(AdmissionTimeout, time, cancellationToken)
                .ConfigureAwait(false);
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested)
        {
            SharedLog.CallFailed(log, "chain", e);   // the peer still gets its block
            return false;
        }
    }
}
