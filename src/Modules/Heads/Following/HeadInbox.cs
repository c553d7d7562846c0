using Microsoft.Extensions.Logging;
using OpSync.Codec.OpStack;
using OpSync.Modules.Heads.ForkChoice;

namespace OpSync.Modules.Heads.Following;

/// <summary>
/// Buffers updates for a chain's head grain until its next reconcile pass. A pass can take seconds on a slow store, and callers
/// do not wait for it.
/// </summary>
internal sealed class HeadInbox(ulong chainId, ILogger log)
{
    /// <summary>
    /// Maximum number of buffered blocks, and of client reports: minutes' worth on the fastest chain. When full, the oldest is
    /// dropped.
    /// </summary>
    private const int BlocksMax = 1_024;

    private readonly Queue<L2BlockRef> _signed = [];
    private readonly List<ClientHeadStatus> _clients = [];   // per client, one report for each block that it rejects
    private L2BlockRef? _reached;

    /// <summary>True if a received block has not been passed to the reconciler yet.</summary>
    public bool HasSigned => _signed.Count > 0;

    /// <summary>True if a client's rejection of a block has not been passed to the reconciler yet.</summary>
    public bool HasRejection => _clients.Exists(static c => c.Refused is not null);

    public void AddSigned(L2BlockRef block)
    {
        if (_signed.Count == BlocksMax) _signed.Dequeue();
        _signed.Enqueue(block);
    }

    public void SetReached(L2BlockRef block) => _reached = block;

    public void AddClientStatus(ClientHeadStatus status)
    {
        int last = _clients.FindLastIndex(c => c.Node == status.Node);
        if (last >= 0 && (_clients[last].Refused, _clients[last].Run) == (status.Refused, status.Run)) _clients.RemoveAt(last);
        if (_clients.Count == BlocksMax) _clients.RemoveAt(0);
        _clients.Add(status);
    }

    /// <summary>Passes all buffered updates to the reconciler.</summary>
    public async Task DrainAsync(HeadReconciler reconciler, SteadyTime steady)
    {
        if (_reached is { } reached) reconciler.OnAdminTarget(reached);
        foreach (ClientHeadStatus status in _clients)
        {
            if (status.Refused is { } rejected
                && reconciler.Record.Inputs.Clients.GetValueOrDefault(status.Node)?.Status.Refused != rejected)
            {
                Log.ClientReportedInvalid(log, chainId, status.Node, status.Client, rejected);
            }

            reconciler.OnClientStatus(status, steady.Now);
        }

        _reached = null;
        _clients.Clear();
        while (_signed.TryDequeue(out L2BlockRef block)) await reconciler.OnSignedBlockAsync(block, steady.Now);
    }
}
