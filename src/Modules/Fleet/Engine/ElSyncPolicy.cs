using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.Engine;

/// <summary>Decides whether an execution client may begin execution-layer (EL) sync.</summary>
internal sealed class ElSyncPolicy(EngineDriverOptions options)
{
    /// <summary>Delay before EL sync is attempted again after it made no progress.</summary>
    private static readonly TimeSpan RetryDelay = TimeSpan.FromHours(1);

    private bool _hasBegun;
    private Instant _notBefore;

    /// <summary>True if the settings allow EL sync, and no earlier attempt delays it.</summary>
    public bool IsAllowed(Instant now) => options.Mode == NodeSyncMode.ExecutionLayer && now >= _notBefore;

    /// <summary>True if EL sync is allowed, and the client is new or far behind.</summary>
    public bool IsPreferred(NodeHeads heads, ClientTraits client, BlockId top, Instant now)
    {
        if (!IsAllowed(now) || heads.Unsafe.Number >= top.Number) return false;
        bool hasFinalized = heads.Finalized?.Number > options.Genesis;
        bool isNew = heads.AreTagsKnown && !hasFinalized;
        bool isFar = top.Number - heads.Unsafe.Number > options.SelfSyncMin && (isNew || !client.ElSyncsOnlyIfNew);
        return isFar || (isNew && !_hasBegun);
    }

    public void OnBegun() => _hasBegun = true;

    /// <summary>Records that EL sync has made no progress.</summary>
    public void OnStalled(Instant now) => _notBefore = now + RetryDelay;

    /// <summary>Records an INVALID response. Starting again immediately would resend the block in a loop.</summary>
    public void OnRejected(Instant retryAt) => _notBefore = retryAt > _notBefore ? retryAt : _notBefore;

    /// <summary>
    /// Lets EL sync start again immediately, because OpSync lacks the blocks that it would send instead. A client that is far
    /// behind thus has a target whenever it finds its first peer.
    /// </summary>
    public void OnBackfillNeeded() => _notBefore = default;
}
