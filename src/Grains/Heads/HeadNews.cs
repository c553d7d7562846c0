using Microsoft.Extensions.Logging;
using OpSync.Codec.OpStack;
using OpSync.Sync.Heads;
using OpSync.Sync.Heads.Choosing;

namespace OpSync.Grains.Heads;

/// <summary>What others tell the grain that follows their chain, until its next look. A look may take seconds where the store is
/// slow, and nobody waits for it.</summary>
internal sealed class HeadNews(ulong chainId, ILogger log)
{
    /// <summary>Blocks, and words of clients: minutes of the fastest chain. Beyond it the oldest is forgotten.</summary>
    private const int BlocksMax = 1_024;

    private readonly Queue<L2BlockRef> _signed = [];
    private readonly List<ClientWord> _clients = [];   // of each client, one word for each block that it refuses
    private SourceAgreement? _told;
    private L2BlockRef? _reached;

    /// <summary>True if a block was heard that no look knows of yet.</summary>
    public bool HasSigned => _signed.Count > 0;

    public void Hear(L2BlockRef block)
    {
        if (_signed.Count == BlocksMax) _signed.Dequeue();
        _signed.Enqueue(block);
    }

    public void Tell(in SourceAgreement agreed) => _told = agreed;

    public void Reach(L2BlockRef block) => _reached = block;

    public void Take(ClientWord word)
    {
        int last = _clients.FindLastIndex(c => c.Node == word.Node);
        if (last >= 0 && (_clients[last].Refused, _clients[last].Run) == (word.Refused, word.Run)) _clients.RemoveAt(last);
        if (_clients.Count == BlocksMax) _clients.RemoveAt(0);
        _clients.Add(word);
    }

    /// <summary>Hands everything on.</summary>
    public async Task GiveAsync(HeadLook look, SteadyTime steady)
    {
        if (_told is { } told) look.Tell(told);
        if (_reached is { } reached) look.Reach(reached);
        foreach (ClientWord word in _clients)
        {
            if (word.Refused is { } refused && look.Record.Evidence.Clients.GetValueOrDefault(word.Node)?.Said.Refused != refused)
                Log.CalledInvalid(log, chainId, word.Node, word.Client, refused);
            look.Take(word, steady.Now);
        }

        (_told, _reached) = (null, null);
        _clients.Clear();
        while (_signed.TryDequeue(out L2BlockRef block)) await look.HearAsync(block, steady.Now);
    }
}
