using System.Collections.Concurrent;
using System.Collections.Frozen;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Protocols.Gossipsub;
using OpSync.Modules.Heads.GossipRules;
using OpSync.Modules.Heads.Tip;
using OpSync.Silo.Chains;
using OpSync.Sync.Fetching;
using OpSync.Sync.Storing;

namespace OpSync.Modules.Heads.Gossip;

/// <summary>Validates the gossiped blocks of one chain and stores the valid ones.</summary>
/// <remarks>
/// <code>
/// message ──► validated ──► relayed by gossipsub
///                ├────► tip path, before any store or grain call
///                └────► store writer, unless another silo stores it ──► reported to the head grain once durable
/// </code>
/// </remarks>
/// <param name="isWriter">Returns false while another silo is expected to store the blocks. Null means never.</param>
internal sealed class ChainGossip(
    ServedChain chain, SignerDirectory signers, IByteBudget budget, IStoreQueue writer, TipBufferRegistry tips,
    Action<PeerId, ulong> penalize, TimeProvider time, Func<bool>? isWriter = null)
{
    /// <summary>
    /// Maximum number of blocks waiting to be reported. Exceeded only if the head grain is unreachable, and then the oldest are
    /// dropped.
    /// </summary>
    private const int ReceivedMax = 64;

    /// <summary>
    /// A block that waited this long for the store is reported only if it is still the latest. Fork choice would treat it as
    /// newly signed, although its branch may have been reorged out during the outage.
    /// </summary>
    private static readonly TimeSpan ReportDelayMax = TimeSpan.FromSeconds(10);

    /// <summary>One reader per concurrently validating thread, shared by all chains.</summary>
    private static readonly ConcurrentBag<GossipedBlockReader> Readers = [];

    private readonly FrozenDictionary<string, PayloadVersion> _topics =
        BlockTopic.Versions.ToFrozenDictionary(v => BlockTopic.Name(chain.Spec.ChainId, v));

    private readonly FrozenDictionary<PayloadVersion, SeenBlocks> _seen = BlockTopic.Versions.ToFrozenDictionary(
        static v => v, _ => SeenBlocks.Of(chain.Spec));
    private readonly DeferredWriteQueue _writes = new(isWriter ?? (static () => true), time);
    private readonly Lock _lock = new();
    private readonly Queue<GossipedBlock> _received = new();
    private readonly UnknownSignerTracker _unknownSigners = new();
    private readonly BlockSampler _byOtherKeys = new();
    private readonly BlockSampler _bySuspendedSigner = new();
    private readonly ClockSkewDetector _clock = new();
    private readonly GossipLinkRule _links = new();
    private readonly TimedCanonicalLookup _canonical = new(chain.Store, time);
    private readonly AsyncSignal _signal = new();
    private long _importCount;
    private bool _needsConfirmation;

    public ulong ChainId => chain.Spec.ChainId;

    /// <summary>The chain with its store.</summary>
    public ServedChain Served => chain;

    public IReadOnlyCollection<string> Topics => _topics.Keys;

    public bool HasUnknownSigner
    {
        get
        {
            lock (_lock) return _unknownSigners.Any;
        }
    }

    /// <summary>Completes when a received block must be reported, or confirmed as stored.</summary>
    public Task BlockReceived
    {
        get
        {
            lock (_lock) return _received.Count > 0 || _needsConfirmation ? Task.CompletedTask : _signal.Next;
        }
    }

    /// <summary>The id of a message.</summary>
    public GossipId IdOf(string topic, ReadOnlySpan<byte> data)
    {
        GossipedBlockReader reader = Rent();
        Span<byte> id = stackalloc byte[GossipedBlockReader.IdSize];
        reader.WriteId(topic, data, id);
        Readers.Add(reader);
        return new GossipId(id);
    }

    /// <summary>Validates a message against all gossip rules, and stores its block if it passes.</summary>
    public async ValueTask<GossipRule> ValidateAsync(GossipMessage message)
    {
        GossipRule rule = Validate(message, out SignedPayload? valid);
        return valid is null || await ImportAsync(valid, message.ReceivedAt, message.From).ConfigureAwait(false)
            ? rule : GossipRule.Unlinked;
    }

    private GossipRule Validate(GossipMessage message, out SignedPayload? valid)
    {
        valid = null;
        PayloadVersion version = _topics[message.Topic];
        GossipedBlockReader reader = Rent();
        try
        {
            long now = time.GetUtcNow().ToUnixTimeSeconds();

            // A suspended signer's blocks are still read, because they can show that the suspension was wrong.
            BlockSigners accepted = signers.Get(ChainId);
            BlockSigners expected = accepted.Current is null ? new BlockSigners(signers.GetBuiltIn(ChainId)) : accepted;
            GossipRule rule = reader.Read(message.Data.Span, version, expected, now, out L2BlockRef block, out Address signer);
            if (rule == GossipRule.None && accepted.Current is null)
            {
                _bySuspendedSigner.Add(message.From, block.Id);
                return GossipRule.NoSigner;
            }

            if (rule == GossipRule.None)
            {
                lock (_lock) rule = _seen[version].Validate(block.Id);
            }

            if (rule == GossipRule.None)
            {
                valid = new SignedPayload(block, Accept(block, reader), signer);
            }
            else if (rule.ProvesMisbehavior())
            {
                penalize(message.From, ChainId);
            }
            else if (rule is GossipRule.TooEarly or GossipRule.TooOld)
            {
                lock (_lock) _clock.OnRejected(reader.Timestamp, now);
            }
            else if (rule == GossipRule.WrongSigner && signer != default)
            {
                OnUnknownSigner(message, reader, signer, now);
            }

            return rule == GossipRule.WrongSigner && accepted.Current is null ? GossipRule.NoSigner : rule;
        }
        finally
        {
            Readers.Add(reader);
        }
    }

    /// <summary>Only a block that is new and otherwise valid is evidence against a built-in signer.</summary>
    private void OnUnknownSigner(GossipMessage message, GossipedBlockReader reader, Address signer, long now)
    {
        lock (_lock) _unknownSigners.Add(message.From, signer, now);
        if (signers.GetBuiltIn(ChainId) is null || !_byOtherKeys.HasRoomFor(message.From)) return;
        GossipRule rule = reader.Read(
            message.Data.Span, _topics[message.Topic], new BlockSigners(signer), now, out L2BlockRef block, out _);
        if (rule == GossipRule.None) _byOtherKeys.Add(message.From, block.Id);
    }

    /// <summary>Stores a signed block and queues it for the head grain.</summary>
    /// <param name="receivedAt">Timestamp at which it was received.</param>
    /// <param name="from">The sending peer, if it was received by gossip.</param>
    /// <returns>False if the block is not known to link to the chain. It is hidden until fork choice selects it.</returns>
    public async ValueTask<bool> ImportAsync(SignedPayload payload, long receivedAt, PeerId? from = null)
    {
        L2BlockRef block = payload.Block;
        StoredBlock stored = payload.Stored;
        signers.Confirm(ChainId, payload.Signer);
        tips.OnSignedBlock(chain.Spec, stored);
        long sequence = Interlocked.Increment(ref _importCount);
        bool isLinked = _links.TryAccept(block, out long version)
            || _links.TryAcceptAbove(block, await _canonical.FindAsync(block.Id.Number - 1).ConfigureAwait(false), version);

        // An unlinked block is stored too. Otherwise, after one lost block, backfill would have to overtake gossip.
        AppendItem item = new(stored, isLinked ? TrustRank.Signed : TrustRank.Doubted);
        _writes.Add(block.Id, Write, RequestConfirmation);
        return isLinked;

        void Write()
        {
            BudgetLease? lease = BudgetLease.TryTake(budget, stored.Wire.Length, urgent: true);
            if (lease is not null && writer.TryEnqueue(new StoreJob(ChainId, item, null, lease, Report))) return;
            lease?.Dispose();
            Report(null);
        }

        // A block that was not stored is still reported, and is fetched later like any other.
        void Report(AppendResult? result)
        {
            TimeSpan delay = time.GetElapsedTime(receivedAt);
            if (result is not null) SiloGossipMetrics.Stored(delay);
            if (delay > ReportDelayMax && sequence != Interlocked.Read(ref _importCount)) return;
            Add(new GossipedBlock(
                block, IsStored: result is not null, IsCanonical: isLinked && result is { Conflict: null }, from?.ToString()));
        }
    }

    /// <summary>Applies the exclusions in the head grain's response.</summary>
    public void SetExclusions(SignerSet response)
    {
        chain.IsOnlyLinked = response.OnlyLinked;
        _links.SetExclusions(response.OnlyLinked, response.Excluded ?? []);
    }

    /// <inheritdoc cref="DeferredWriteQueue.OnResponse"/>
    public void ConfirmStored(BlockId[]? stored) => _writes.OnResponse(stored);

    /// <summary>Removes the pending blocks and returns them as a report for the head grain.</summary>
    /// <param name="meshPeers">Number of mesh peers for this chain.</param>
    public GossipedBlocks DrainReceived(int meshPeers, string silo)
    {
        // The queue calls this class under its own lock, so it is read outside this one.
        lock (_lock) _needsConfirmation = false;
        BlockId[] deferred = _writes.Blocks;
        lock (_lock)
        {
            GossipedBlock[] received = [.. _received];
            _received.Clear();
            return new GossipedBlocks(
                received, meshPeers, silo, _unknownSigners.Common?.ToString(),
                _clock.Ahead, HasUnknownSigner: _unknownSigners.Any)
            {
                Deferred = deferred,
                ConfirmedSigner = signers.GetConfirmed(ChainId)?.ToString(),
                ByOtherKeys = _byOtherKeys.Drain(),
                BySuspendedSigner = _bySuspendedSigner.Drain(),
            };
        }
    }

    /// <summary>Requeues blocks whose report failed, unless newer blocks fill the queue.</summary>
    public void Requeue(GossipedBlocks received)
    {
        lock (_lock)
        {
            GossipedBlock[] newer = [.. _received];
            _received.Clear();
            foreach (GossipedBlock block in received.Blocks.Concat(newer).TakeLast(ReceivedMax)) _received.Enqueue(block);
        }
    }

    private GossipedBlockReader Rent()
    {
        if (!Readers.TryTake(out GossipedBlockReader? reader)) return new GossipedBlockReader(chain.Spec);
        reader.Chain = chain.Spec;
        return reader;
    }

    private void RequestConfirmation()
    {
        lock (_lock)
        {
            _needsConfirmation = true;
            _signal.Pulse();
        }
    }

    private StoredBlock Accept(L2BlockRef block, GossipedBlockReader reader)
    {
        IReadOnlyList<PeerId> offenders;
        lock (_lock)
        {
            offenders = _unknownSigners.TakeOffenders(block.Timestamp, signers.GetWithRetired(ChainId));
            _clock.OnAccepted();
        }

        // A built-in signer may be retired, so its block does not prove that another key's block was invalid.
        if (signers.GetBuiltIn(ChainId) is null)
        {
            foreach (PeerId offender in offenders) penalize(offender, ChainId);
        }

        return new StoredBlock(
            block.Id.Number, block.Id.Hash, block.ParentHash, block.Timestamp, reader.ToWire(), reader.Signature.ToArray());
    }

    private void Add(GossipedBlock block)
    {
        lock (_lock)
        {
            if (_received.Count == ReceivedMax) _received.Dequeue();
            _received.Enqueue(block);
            _signal.Pulse();
        }
    }
}

/// <summary>A new block with a valid signature, received by gossip or polled from a peer.</summary>
/// <param name="Stored">The block in its stored format.</param>
internal sealed record SignedPayload(L2BlockRef Block, StoredBlock Stored, Address Signer);
