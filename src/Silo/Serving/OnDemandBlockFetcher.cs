using Microsoft.Extensions.Logging;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Ranges;
using OpSync.Grains.Fetching;
using OpSync.Libp2p.Identity;
using OpSync.Silo.Chains;
using OpSync.Silo.Peers;
using OpSync.Sync.Fetching;

namespace OpSync.Silo.Serving;

/// <summary>Finds blocks that a peer asks for and that are not stored here: an op-node gives up its whole range at one "not
/// found".</summary>
/// <remarks>
/// <code>
/// asked for ──► here by gossip or by a range?  ──► answered
///          └──► another peer has it?  ──► somebody vouches for it: stored
///                                    └──► nobody does: passed on, if its hash fits, and not stored
/// </code>
/// The peer that asks checks the block by its own chain anyway. However many ask for one block, it is searched for once.
/// </remarks>
internal sealed class OnDemandBlockFetcher(
    PeerLinks links, SignerDirectory signers, SourceFailoverClient client, IGrainFactory grains, TimeProvider time,
    ILogger<OnDemandBlockFetcher> log)
{
    /// <summary>Blocks that are searched for at a time. One more is answered with "not found" at once.</summary>
    private const int SearchesMax = 64;

    /// <summary>Who is asked for one block, and for how long.</summary>
    private static readonly SourceRetryOptions s_retry = new(TimeSpan.FromSeconds(4)) { SourcesMax = 3 };

    /// <summary>Longest search. An op-node waits 10 s for its answer.</summary>
    private static readonly TimeSpan SearchTimeout = TimeSpan.FromSeconds(8);

    /// <summary>A block that is on its way comes by itself within this time, and no other peer need be asked.</summary>
    private static readonly TimeSpan ArrivalGracePeriod = TimeSpan.FromMilliseconds(500);

    /// <summary>Pause between two looks into the store.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private readonly Lock _lock = new();
    private readonly Dictionary<(ulong ChainId, ulong Number), Task<byte[]?>> _searches = [];

    /// <summary>Searches for a block, or joins a search under way.</summary>
    /// <returns>The block as a success response of payload_by_number; null if it was not found.</returns>
    public async ValueTask<byte[]?> FindAsync(ServedChain chain, ulong number, PeerId requester, CancellationToken cancellationToken)
    {
        (ulong, ulong) key = (chain.Spec.ChainId, number);
        long now = time.GetUtcNow().ToUnixTimeSeconds();
        if (now < 0 || number > (chain.Spec.ExpectedNumberAt((ulong)now) ?? 0)) return null;   // nobody has it yet

        // Another OpSync asks others at once, and is only held up here.
        if (!chain.Following.IsOn || links.IsOpSync(requester)) return null;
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
                if (fetching is { IsCompletedSuccessfully: true } && await fetching.ConfigureAwait(false) is { } wire) return wire;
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
        int first = peers.Length == 0 ? 0 : (int)(number % (ulong)peers.Length);   // so that not always the same one is asked
        await foreach ((_, PeerResponse response) in client.SendAsync(
            chain.Spec.ChainId, new GetBlockRequest(number), s_retry, [.. peers[first..], .. peers[..first]], cancellationToken)
            .ConfigureAwait(false))
        {
            if (response.Value is not (CheckedBlock[] and [var block])) continue;

            try
            {
                // Where somebody vouches for the block, it is stored. Nobody else needs this copy.
                BlockPostResult posted = await grains.GetBlock(chain.Spec.ChainId, number)
                    .Post(new PostedBlock(
                        block.Id.Hash, block.ParentHash, block.Timestamp, block.Wire, TrustRank.None, SkipQuarantine: true))
                    .ConfigureAwait(false);
                if (posted.Outcome != BlockPostOutcome.Contradicted) return block.Wire;
            }
            catch (Exception e) when (!cancellationToken.IsCancellationRequested)
            {
                Log.DeliveryFailed(log, nameof(PostedBlock), 1, e);
            }
        }

        return null;
    }
}
