using Microsoft.Extensions.Logging;
using OpSync.Codec.OpStack;
using OpSync.Sync.Heads;
using OpSync.Sync.Heads.ForkChoice;

namespace OpSync.Grains.Heads;

/// <summary>What others tell the grain that follows their chain, until its next look. A look may take seconds where the store is
/// slow, and nobody waits for it.</summary>
internal sealed class HeadInbox(ulong chainId, ILogger log)
{
    /// <summary>Blocks, and words of clients: minutes of the fastest chain. Beyond it the oldest is forgotten.</summary>
    private const int BlocksMax = 1_024;

    private readonly Queue<L2BlockRef> _signed = [];
    private readonly List<ClientHeadStatus> _clients = [];   // of each client, one word for each block that it refuses
    private QuorumHeads? _sourceHeads;
    private L2BlockRef? _reached;

    /// <summary>True if a block was heard that no look knows of yet.</summary>
    public bool HasSigned => _signed.Count > 0;

    public void AddSigned(L2BlockRef block)
    {
        if (_signed.Count == BlocksMax) _signed.Dequeue();
        _signed.Enqueue(block);
    }

    public void SetSourceHeads(in QuorumHeads agreed) => _sourceHeads = agreed;

    public void SetReached(L2BlockRef block) => _reached = block;

    public void AddClientStatus(ClientHeadStatus status)
    {
        int last = _clients.FindLastIndex(c => c.Node == status.Node);
        if (last >= 0 && (_clients[last].Refused, _clients[last].Run) == (status.Refused, status.Run)) _clients.RemoveAt(last);
        if (_clients.Count == BlocksMax) _clients.RemoveAt(0);
        _clients.Add(status);
    }

    /// <summary>Hands everything on.</summary>
    public async Task DrainAsync(HeadReconciler reconciler, SteadyTime steady)
    {
        if (_sourceHeads is { } sourceHeads) reconciler.OnQuorum(sourceHeads);
        if (_reached is { } reached) reconciler.OnAdminTarget(reached);
        foreach (ClientHeadStatus status in _clients)
        {
            if (status.Refused is { } rejected && reconciler.Record.Inputs.Clients.GetValueOrDefault(status.Node)?.Said.Refused != rejected)
                Log.ClientReportedInvalid(log, chainId, status.Node, status.Client, rejected);
            reconciler.OnClientStatus(status, steady.Now);
        }

        (_sourceHeads, _reached) = (null, null);
        _clients.Clear();
        while (_signed.TryDequeue(out L2BlockRef block)) await reconciler.OnSignedBlockAsync(block, steady.Now);
    }
}
