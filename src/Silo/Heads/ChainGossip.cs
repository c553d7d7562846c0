using System.Collections.Concurrent;
using System.Collections.Frozen;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Protocols.Gossipsub;
using OpSync.Silo.Chains;
using OpSync.Silo.Nodes;
using OpSync.Sync.Fetching;
using OpSync.Sync.Heads;
using OpSync.Sync.Storing;

namespace OpSync.Silo.Heads;

/// <summary>Judges the gossiped blocks of one chain, and hands the good ones to the store.</summary>
/// <remarks>
/// <code>
/// message ──► judged ──► relayed by gossipsub
///                ├────► execution clients at the tip get it
///                └────► store writer ──► the chain's head grain hears of it once it is durable
/// </code>
/// </remarks>
internal sealed class ChainGossip(
    ServedChain chain, SignerDirectory signers, IByteBudget budget, IStoreQueue writer, RecentPayloadCache payloads,
    Action<PeerId, ulong> penalize, TimeProvider time)
{
    /// <summary>Blocks that wait to be told. If there are more, the head grain cannot be reached, and the newest ones
    /// matter.</summary>
    private const int ReceivedMax = 64;

    private readonly FrozenDictionary<string, PayloadVersion> _topics =
        BlockTopic.Versions.ToFrozenDictionary(v => BlockTopic.Name(chain.Spec.ChainId, v));

    private readonly FrozenDictionary<PayloadVersion, SeenBlocks> _seen = BlockTopic.Versions.ToFrozenDictionary(
        static v => v, _ => SeenBlocks.Of(chain.Spec));
    private readonly ConcurrentBag<GossipedBlockReader> _readers = [];   // as many as threads that judge at a time
    private readonly Lock _lock = new();
    private readonly Queue<GossipedBlock> _received = new();
    private readonly UnknownSignerTracker _unknownSigners = new();
    private readonly ClockSkewDetector _clock = new();
    private Hash32 _lastAccepted;   // the block that was taken last
    private TaskCompletionSource _signal = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public ulong ChainId => chain.Spec.ChainId;

    /// <summary>The chain with its store.</summary>
    public ServedChain Served => chain;

    public IReadOnlyCollection<string> Topics => _topics.Keys;

    /// <summary>Ends when a block was heard.</summary>
    public Task BlockReceived
    {
        get
        {
            lock (_lock) return _received.Count > 0 ? Task.CompletedTask : _signal.Task;
        }
    }

    /// <summary>The id of a message.</summary>
    public GossipId IdOf(string topic, ReadOnlySpan<byte> data)
    {
        GossipedBlockReader reader = Rent();
        Span<byte> id = stackalloc byte[GossipedBlockReader.IdSize];
        reader.WriteId(topic, data, id);
        _readers.Add(reader);
        return new GossipId(id);
    }

    /// <summary>Judges a message by all rules, and has it stored if it breaks none.</summary>
    public async ValueTask<GossipRule> ValidateAsync(GossipMessage message)
    {
        GossipRule rule = Validate(message, out L2BlockRef block, out StoredBlock? stored);
        return stored is null || await ImportAsync(block, stored, message.ReceivedAt, message.From).ConfigureAwait(false)
            ? rule : GossipRule.Unlinked;
    }

    private GossipRule Validate(GossipMessage message, out L2BlockRef block, out StoredBlock? stored)
    {
        stored = null;
        PayloadVersion version = _topics[message.Topic];
        GossipedBlockReader reader = Rent();
        try
        {
            long now = time.GetUtcNow().ToUnixTimeSeconds();
            GossipRule rule = reader.Read(
                message.Data.Span, version, signers.Get(ChainId), now, out block, out Address signer);
            if (rule == GossipRule.None)
            {
                lock (_lock) rule = _seen[version].Validate(block.Id);
            }

            if (rule == GossipRule.None) stored = Accept(block, reader);
            else if (rule.ProvesMisbehavior()) penalize(message.From, ChainId);
            else if (rule is GossipRule.TooEarly or GossipRule.TooOld)
            {
                lock (_lock) _clock.OnRejected(reader.Timestamp, now);
            }
            else if (rule == GossipRule.WrongSigner && signer != default)
            {
                lock (_lock) _unknownSigners.Add(message.From, signer, now);
            }

            return rule;
        }
        finally
        {
            _readers.Add(reader);
        }
    }

    /// <summary>Has a signed block stored, and tells of it.</summary>
    /// <param name="stored">The same, as it is stored.</param>
    /// <param name="receivedAt">Timestamp at which it had come.</param>
    /// <param name="from">Who sent it, if it came by gossip.</param>
    /// <returns>False if it is not known whether it is on the chain: then it is only told of.</returns>
    public async ValueTask<bool> ImportAsync(L2BlockRef block, StoredBlock stored, long receivedAt, PeerId? from = null)
    {
        if (chain.IsOnlyLinked && !await IsLinkedAsync(block).ConfigureAwait(false))
        {
            Add(new GossipedBlock(block, IsStored: false, IsCanonical: false, from?.ToString()));
            return false;
        }

        Import(block, stored, receivedAt, from);
        return true;
    }

    /// <summary>True if the parent is a block that readers have, or is on its way to the store.</summary>
    private async ValueTask<bool> IsLinkedAsync(L2BlockRef block)
    {
        if (block.Id.Number == 0 || block.ParentHash == _lastAccepted) return true;
        CanonicalEntry? below = await chain.Store.GetCanonicalAsync(
            block.Id.Number - 1, CancellationToken.None).ConfigureAwait(false);
        return below is { Rank: >= TrustRank.Signed } entry && entry.Hash == block.ParentHash;
    }

    private void Import(L2BlockRef block, StoredBlock stored, long receivedAt, PeerId? from)
    {
        _lastAccepted = block.Id.Hash;
        payloads.OnSignedBlock(chain.Spec, stored);
        BudgetLease? lease = BudgetLease.TryTake(budget, stored.Wire.Length, urgent: true);
        if (lease is not null && writer.TryEnqueue(
            new StoreJob(ChainId, new AppendItem(stored, TrustRank.Signed), null, lease, r => OnStored(block, r, receivedAt, from))))
            return;
        lease?.Dispose();
        OnStored(block, null, receivedAt, from);
    }

    /// <summary>What is to be told to the chain's head grain.</summary>
    /// <param name="meshPeers">Peers that pass blocks of the chain on.</param>
    public GossipedBlocks DrainReceived(int meshPeers, string silo)
    {
        lock (_lock)
        {
            GossipedBlock[] received = [.. _received];
            _received.Clear();
            return new GossipedBlocks(
                received, meshPeers, silo, _unknownSigners.Common?.ToString(), _clock.Ahead, HasUnknownSigner: _unknownSigners.Any);
        }
    }

    /// <summary>They could not be told: they are told again, unless newer ones need the room.</summary>
    public void Requeue(GossipedBlocks received)
    {
        lock (_lock)
        {
            GossipedBlock[] newer = [.. _received];
            _received.Clear();
            foreach (GossipedBlock block in received.Blocks.Concat(newer).TakeLast(ReceivedMax)) _received.Enqueue(block);
        }
    }

    private GossipedBlockReader Rent() =>
        _readers.TryTake(out GossipedBlockReader? reader) ? reader : new GossipedBlockReader(chain.Spec);

    private StoredBlock Accept(L2BlockRef block, GossipedBlockReader reader)
    {
        IReadOnlyList<PeerId> offenders;
        lock (_lock)
        {
            offenders = _unknownSigners.TakeOffenders(block.Timestamp, signers.Get(ChainId));
            _clock.OnAccepted();
        }

        foreach (PeerId offender in offenders) penalize(offender, ChainId);
        return new StoredBlock(
            block.Id.Number, block.Id.Hash, block.ParentHash, block.Timestamp, reader.ToWire(), reader.Signature.ToArray());
    }

    /// <param name="result">Null if the store did not take the block. The head is known all the same, and its block is fetched
    /// later like any other.</param>
    private void OnStored(L2BlockRef block, AppendResult? result, long receivedAt, PeerId? from)
    {
        if (result is not null) SiloGossipMetrics.Stored(time.GetElapsedTime(receivedAt));
        Add(new GossipedBlock(
            block, IsStored: result is not null, IsCanonical: result is { Conflict: null }, from?.ToString()));
    }

    private void Add(GossipedBlock block)
    {
        TaskCompletionSource signal;
        lock (_lock)
        {
            if (_received.Count == ReceivedMax) _received.Dequeue();
            _received.Enqueue(block);
            (signal, _signal) = (_signal, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        }

        signal.TrySetResult();
    }
}
