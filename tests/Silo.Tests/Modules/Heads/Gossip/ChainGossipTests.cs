using OpSync.Codec.OpStack;
using OpSync.Contracts.Heads;
using OpSync.Demo.Samples;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Protocols.Gossipsub;
using OpSync.Modules.Heads.Gossip;
using OpSync.Modules.Heads.GossipRules;
using OpSync.Modules.Heads.Tip;
using OpSync.Silo.Chains;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using OpSync.Storage;
using OpSync.Sync.Chains;
using OpSync.Sync.Fetching;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Silo.Tests.Modules.Heads.Gossip;

/// <summary>A silo's handling of gossiped blocks, with a case for each rule of op-node's validation.</summary>
public sealed class ChainGossipTests : IDisposable
{
    private static readonly SampleChain Chain = new(
        new SampleChainOptions { Profile = SampleProfile.Small, Fork = Fork.Isthmus });
    private static readonly SampleBlock[] Blocks = [.. Chain.Blocks(20)];
    private static readonly string Topic = BlockTopic.Name(SampleChainOptions.DefaultChainId, PayloadVersion.V4);

    private readonly SampleSequencer _sequencer = new(SampleChainOptions.DefaultChainId);
    private readonly SampleSequencer _otherSigner = new(SampleChainOptions.DefaultChainId, seed: 2);
    private readonly PeerIdentity[] _peers = [.. Enumerable.Range(0, 3).Select(_ => PeerIdentity.Create(KeyType.Ed25519))];
    private readonly FakeTime _timers = new();
    private readonly ShiftedTime _time;
    private readonly SignerDirectory _signers;
    private readonly ByteBudget _budget = new(64 << 20);
    private readonly StoreQueue _store = new();
    private readonly List<PeerId> _blamed = [];
    private readonly ChainGossip _gossip;

    public ChainGossipTests()
    {
        _time = new ShiftedTime(_timers);
        _signers = new SignerDirectory(_time);
        _signers.Set(SampleChainOptions.DefaultChainId, new SignerSet(_sequencer.Address.ToString()));
        ServedChain served = new(Chain.Spec, new TestStore(null!)) { Options = new() { Following = new FollowOptions() } };
        _gossip = new ChainGossip(
            served, _signers, _budget, _store, new TipBufferRegistry(), (peer, _) => _blamed.Add(peer), _time);
        At(Blocks[10]);
    }

    [Fact]
    public void Valid_block_is_accepted_only_once_queued_with_its_signature_and_reported_when_stored()
    {
        Assert.Equal(GossipRule.None, Validate(_sequencer.ToMessage(Blocks[10])));
        Assert.Equal(GossipRule.Seen, Validate(_sequencer.ToMessage(Blocks[10]), peer: 1));
        StoreJob job = Assert.Single(_store.Jobs);
        Assert.Equal((Blocks[10].Facts.Id, TrustRank.Signed), (job.Item.Block.Id, job.Item.Rank));
        Assert.True(
            BlockSignature.TryRecover(
                SampleChainOptions.DefaultChainId, Blocks[10].Ssz, job.Item.Block.Signature,
                out OpSync.Codec.Primitives.Address signer));
        Assert.Equal(_sequencer.Address, signer);
        Assert.Equal(Blocks[10].ToWire(), job.Item.Block.Wire);
        Assert.Empty(_gossip.DrainReceived(1, "silo").Blocks);
        job.Done!(new AppendResult(job.Item.Block.Id, true, null, null));
        GossipedBlock gossiped = Assert.Single(_gossip.DrainReceived(1, "silo").Blocks);
        Assert.True(gossiped is { IsStored: true, IsCanonical: true });
        Assert.Empty(_blamed);
    }

    [Fact]
    public void Invalid_gossip_is_rejected_and_penalized_only_if_malformed_or_provably_wrongly_signed()
    {
        byte[] good = _sequencer.ToMessage(Blocks[10]);
        (GossipRule Rule, byte[] Data, bool IsRejected, bool IsBlamed)[] table =
        [
            (GossipRule.BadLength, [], true, true),
            (GossipRule.BadSnappy, good[..^5], true, true),
            (GossipRule.TooShort, SampleSequencer.Pack([], new byte[65]), true, true),
            (GossipRule.WrongSigner, _otherSigner.ToMessage(Blocks[10]), true, false),
            (GossipRule.TooOld, _sequencer.ToMessage(Blocks[0]), true, false),
            (GossipRule.TooEarly, _sequencer.ToMessage(Blocks[15]), true, false),
        ];
        foreach ((GossipRule rule, byte[] data, bool isRejected, bool isBlamed) in table)
        {
            _blamed.Clear();
            if (rule == GossipRule.TooOld) _time.SkipWall(TimeSpan.FromSeconds(50));
            Assert.Equal((rule, isRejected, isBlamed), (Validate(data), rule.IsRejected(), _blamed.Count > 0));
            if (rule == GossipRule.TooOld) _time.SkipWall(-TimeSpan.FromSeconds(50));
        }

        // The known signer keeps signing, so the other signature was invalid and the peer is penalized once.
        _blamed.Clear();
        Validate(_otherSigner.ToMessage(Blocks[11]));
        At(Blocks[15]);
        Assert.Equal(GossipRule.None, Validate(_sequencer.ToMessage(Blocks[15])));
        Assert.Single(_blamed);
    }

    [Fact]
    public void Peers_that_learned_of_a_new_signer_first_are_not_penalized()
    {
        Assert.Equal(GossipRule.None, Validate(_sequencer.ToMessage(Blocks[10])));
        Assert.Equal(GossipRule.WrongSigner, Validate(_otherSigner.ToMessage(Blocks[11])));
        _signers.Set(
            SampleChainOptions.DefaultChainId, new SignerSet(_otherSigner.Address.ToString(), _sequencer.Address.ToString()));
        At(Blocks[15]);
        Assert.Equal(GossipRule.None, Validate(_otherSigner.ToMessage(Blocks[15])));
        Assert.Empty(_blamed);
    }

    [Fact]
    public void Previous_signer_is_accepted_only_until_the_first_valid_block_of_the_new_one()
    {
        SignerSet rotated = new(_otherSigner.Address.ToString(), _sequencer.Address.ToString());
        _signers.Set(SampleChainOptions.DefaultChainId, rotated);
        Assert.Equal(GossipRule.TooEarly, Validate(_otherSigner.ToMessage(Blocks[15])));
        Assert.Equal(GossipRule.None, Validate(_sequencer.ToMessage(Blocks[8])));
        Assert.Null(_gossip.DrainReceived(1, "silo").ConfirmedSigner);

        Assert.Equal(GossipRule.None, Validate(_otherSigner.ToMessage(Blocks[9])));

        Assert.Equal(GossipRule.WrongSigner, Validate(_sequencer.ToMessage(Blocks[10])));
        Assert.Equal(rotated.Current, _gossip.DrainReceived(1, "silo").ConfirmedSigner);

        // Neither a head grain nor an L1 endpoint that lags makes it valid again.
        _signers.Set(SampleChainOptions.DefaultChainId, rotated);
        SignerUpdate lagging = new(rotated.Previous, L1Time: _time.GetUtcNow().AddMinutes(-1));
        _signers.SetFromL1(SampleChainOptions.DefaultChainId, lagging);
        Assert.Equal(GossipRule.WrongSigner, Validate(_sequencer.ToMessage(Blocks[11])));

        // The peer may not have seen the new signer's block yet.
        At(Blocks[16]);
        Assert.Equal(GossipRule.None, Validate(_otherSigner.ToMessage(Blocks[16])));
        Assert.Empty(_blamed);
    }

    [Fact]
    public async Task Polled_block_of_the_new_signer_retires_the_previous_one()
    {
        SignerSet rotated = new(_otherSigner.Address.ToString(), _sequencer.Address.ToString());
        _signers.Set(SampleChainOptions.DefaultChainId, rotated);
        BlockInfo facts = Blocks[9].Facts;
        L2BlockRef block = new(facts.Id, facts.ParentHash, facts.Timestamp, null, 0);
        StoredBlock stored = new(facts.Number, facts.Hash, facts.ParentHash, facts.Timestamp, Blocks[9].ToWire(), null);

        await _gossip.ImportAsync(new SignedPayload(block, stored, _otherSigner.Address), _time.GetTimestamp());

        Assert.Equal(GossipRule.WrongSigner, Validate(_sequencer.ToMessage(Blocks[10])));
        Assert.Equal(rotated.Current, _gossip.DrainReceived(1, "silo").ConfirmedSigner);
    }

    [Theory]
    [InlineData(179, false)]
    [InlineData(181, true)]
    public void Relayer_of_a_signer_that_the_head_grain_has_retired_is_penalized_only_after_3_hours(int minutes, bool isPenalized)
    {
        _time.SkipWall(-TimeSpan.FromMinutes(minutes));
        SignerSet confirmed = new(_otherSigner.Address.ToString()) { Retired = _sequencer.Address.ToString() };
        _signers.Set(SampleChainOptions.DefaultChainId, confirmed);
        At(Blocks[10]);

        Assert.Equal(GossipRule.WrongSigner, Validate(_sequencer.ToMessage(Blocks[10])));
        At(Blocks[16]);
        Assert.Equal(GossipRule.None, Validate(_otherSigner.ToMessage(Blocks[16])));

        Assert.Equal(isPenalized, _blamed.Count > 0);
    }

    [Fact]
    public void Confirmation_by_another_silo_retires_the_previous_signer_until_L1_returns_to_it()
    {
        const ulong chainId = SampleChainOptions.DefaultChainId;
        SignerSet rotated = new(_otherSigner.Address.ToString(), _sequencer.Address.ToString());
        _signers.Set(chainId, rotated);
        _signers.Set(chainId, new SignerSet(rotated.Current) { Retired = rotated.Previous });
        Assert.Equal(GossipRule.WrongSigner, Validate(_sequencer.ToMessage(Blocks[10])));

        At(Blocks[16]);
        _signers.SetFromL1(chainId, new SignerUpdate(rotated.Previous, L1Time: _time.GetUtcNow()));

        Assert.Equal(GossipRule.None, Validate(_sequencer.ToMessage(Blocks[16])));
    }

    [Fact]
    public void Each_rotation_has_its_own_grace_period()
    {
        SignerSet rotated = new(_otherSigner.Address.ToString(), _sequencer.Address.ToString());
        _signers.Set(SampleChainOptions.DefaultChainId, rotated);
        Assert.Equal(GossipRule.None, Validate(_otherSigner.ToMessage(Blocks[8])));

        _signers.Set(SampleChainOptions.DefaultChainId, new SignerSet(rotated.Previous, rotated.Current));
        _signers.Set(SampleChainOptions.DefaultChainId, rotated);

        Assert.Equal(GossipRule.None, Validate(_sequencer.ToMessage(Blocks[9])));
    }

    [Fact]
    public void Unknown_signer_relayed_by_several_peers_is_reported_without_penalties()
    {
        for (int i = 0; i < 3; i++) Assert.Equal(GossipRule.WrongSigner, Validate(_otherSigner.ToMessage(Blocks[10]), i));
        Assert.Equal(_otherSigner.Address.ToString(), _gossip.DrainReceived(3, "silo").UnknownSigner);
        Assert.Empty(_blamed);
    }

    [Fact]
    public void New_block_of_another_key_is_evidence_against_a_built_in_signer_and_costs_no_penalty()
    {
        string builtIn = _sequencer.Address.ToString();
        _signers.Set(SampleChainOptions.DefaultChainId, new SignerSet(builtIn) { BuiltIn = builtIn });

        Assert.Equal(GossipRule.WrongSigner, Validate(_otherSigner.ToMessage(Blocks[19])));   // too early
        Assert.Equal(GossipRule.WrongSigner, Validate(_otherSigner.ToMessage(Blocks[9])));
        Assert.Equal(GossipRule.WrongSigner, Validate(_otherSigner.ToMessage(Blocks[10])));   // exceeds the peer's share
        At(Blocks[15]);
        Assert.Equal(GossipRule.None, Validate(_sequencer.ToMessage(Blocks[15])));

        Assert.Equal([Blocks[9].Facts.Id], _gossip.DrainReceived(1, "silo").ByOtherKeys);
        Assert.Empty(_gossip.DrainReceived(1, "silo").ByOtherKeys);
        Assert.Empty(_blamed);
    }

    [Fact]
    public void Blocks_are_ignored_but_sampled_while_the_built_in_signer_is_suspended()
    {
        _signers.Set(SampleChainOptions.DefaultChainId, new SignerSet(null) { BuiltIn = _sequencer.Address.ToString() });

        Assert.Equal(GossipRule.NoSigner, Validate(_sequencer.ToMessage(Blocks[9])));
        Assert.Equal(GossipRule.NoSigner, Validate(_otherSigner.ToMessage(Blocks[10])));

        GossipedBlocks report = _gossip.DrainReceived(1, "silo");
        Assert.Equal([Blocks[9].Facts.Id], report.BySuspendedSigner);
        Assert.Equal([Blocks[10].Facts.Id], report.ByOtherKeys);
        Assert.Empty(_store.Jobs);
        Assert.Empty(_blamed);
    }

    [Fact]
    public void Block_is_reported_even_when_the_store_queue_is_full()
    {
        _store.IsFull = true;
        Assert.Equal(GossipRule.None, Validate(_sequencer.ToMessage(Blocks[10])));
        Assert.False(Assert.Single(_gossip.DrainReceived(1, "silo").Blocks).IsStored);
        Assert.Equal(0, _budget.Used);
    }

    [Fact]
    public async Task While_signed_blocks_are_distrusted_only_descendants_of_canonical_blocks_are_accepted()
    {
        string folder = Directory.CreateTempSubdirectory("opsync-").FullName;
        await using DataDirectory directory = DataDirectory.OpenWriter(
            folder, new ChainIdentity(SampleChainOptions.DefaultChainId, Chain.Spec.Genesis.Hash));
        IBlockStore store = directory.Blocks;
        ServedChain served = new(Chain.Spec, store) { Options = new() { Following = new FollowOptions() } };
        ChainGossip gossip = new(
            served, _signers, _budget, _store, new TipBufferRegistry(), (peer, _) => _blamed.Add(peer), _time);
        gossip.SetExclusions(new SignerSet(null, OnlyLinked: true));
        async Task<GossipRule> JudgeAsync(int number)
        {
            byte[] data = _sequencer.ToMessage(Blocks[number]);
            return await gossip.ValidateAsync(
                new GossipMessage(Topic, data, gossip.IdOf(Topic, data), _peers[0].Id, _time.GetTimestamp()));
        }

        Assert.Equal(GossipRule.Unlinked, await JudgeAsync(10));
        Assert.True(GossipRule.Unlinked.IsIgnored());
        Assert.Equal(TrustRank.Doubted, Assert.Single(_store.Jobs).Item.Rank);

        SampleBlock below = Blocks[11];
        At(below);
        await store.AppendAsync(
            [
                new AppendItem(
                    new StoredBlock(
                        below.Facts.Number, below.Facts.Hash, below.Facts.ParentHash, below.Facts.Timestamp, below.ToWire()),
                    TrustRank.Signed),
            ],
            TestContext.Current.CancellationToken);
        Assert.Equal((GossipRule.None, GossipRule.None), (await JudgeAsync(12), await JudgeAsync(13)));
        Assert.Equal([TrustRank.Doubted, TrustRank.Signed, TrustRank.Signed], _store.Jobs.Select(static j => j.Item.Rank));
        Assert.Empty(_blamed);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Descendants_of_an_accepted_block_are_not_relayed_after_its_rejection(bool hasEarlierRejection)
    {
        CanonicalEntry canonical = new(Blocks[6].Facts.Number, Blocks[6].Facts.Hash, TrustRank.Signed);
        IBlockStore store = StubProxy.Of<IBlockStore>((_, arguments) =>
        {
            ValueTask<CanonicalEntry?> entry = new(canonical.Number.Equals(arguments[0]) ? canonical : (CanonicalEntry?)null);
            return entry;
        });
        ChainGossip gossip = new(
            new ServedChain(Chain.Spec, store), _signers, _budget, _store, new TipBufferRegistry(), (_, _) => { }, _time);
        SignerSet before = new(null, OnlyLinked: hasEarlierRejection);
        foreach (SampleBlock block in Blocks[7..9])
        {
            gossip.SetExclusions(before);
            Assert.Equal(GossipRule.None, await ValidateAsync(block));
        }

        gossip.SetExclusions(before with { OnlyLinked = true, Excluded = [new(Blocks[7].Facts.Number, Blocks[7].Facts.Hash)] });

        foreach (SampleBlock block in Blocks[9..11]) Assert.Equal(GossipRule.Unlinked, await ValidateAsync(block));

        ValueTask<GossipRule> ValidateAsync(SampleBlock block)
        {
            byte[] data = _sequencer.ToMessage(block);
            GossipMessage message = new(Topic, data, gossip.IdOf(Topic, data), _peers[0].Id, _time.GetTimestamp());
            return gossip.ValidateAsync(message);
        }
    }

    [Fact]
    public async Task Validation_waits_only_once_for_a_store_that_hangs()
    {
        int reads = 0;
        IBlockStore store = StubProxy.Of<IBlockStore>((_, _) =>
        {
            reads++;
            ValueTask<CanonicalEntry?> never = new(new TaskCompletionSource<CanonicalEntry?>().Task);
            return never;
        });
        ChainGossip gossip = new(
            new ServedChain(Chain.Spec, store), _signers, _budget, _store, new TipBufferRegistry(),
            (peer, _) => _blamed.Add(peer), _time);
        gossip.SetExclusions(new SignerSet(null, OnlyLinked: true));

        foreach (SampleBlock block in Blocks[8..11])
        {
            byte[] data = _sequencer.ToMessage(block);
            GossipMessage message = new(Topic, data, gossip.IdOf(Topic, data), _peers[0].Id, _time.GetTimestamp());
            Task<GossipRule> validation = gossip.ValidateAsync(message).AsTask();
            _timers.Advance(TimeSpan.FromSeconds(1));
            Assert.Equal(GossipRule.Unlinked, await validation.WaitAsync(TestTime.Max));
        }

        Assert.Equal(1, reads);
    }

    /// <summary>30 minutes of 200 ms blocks of 60 kB, while neither the store nor the head grain takes any.</summary>
    [Fact]
    public async Task Long_outage_holds_bounded_memory_and_its_old_blocks_are_not_reported_as_new()
    {
        const ulong count = 9_000;
        byte[] wire = new byte[60_000];
        for (ulong n = 1; n <= count; n++)
        {
            _time.Skip(TimeSpan.FromMilliseconds(200));
            L2BlockRef block = new(TestChainId(n, 0), TestChainId(n - 1, 0).Hash, n, null, 0);
            StoredBlock stored = new(n, block.Id.Hash, block.ParentHash, n, wire);
            await _gossip.ImportAsync(new SignedPayload(block, stored, _sequencer.Address), _time.GetTimestamp());
        }

        Assert.InRange((long)_store.Jobs.Count * wire.Length, 1, _budget.Capacity);
        foreach (StoreJob job in _store.Jobs) job.Done!(new AppendResult(job.Item.Block.Id, true, null, null));
        GossipedBlock[] reported = _gossip.DrainReceived(1, "silo").Blocks;
        Assert.Equal((count - 63, count), (reported[0].Block.Id.Number, reported[^1].Block.Id.Number));
    }

    [Fact]
    public void Signer_from_L1_outlasts_a_stale_report_of_the_head_grain_but_not_a_change()
    {
        const ulong chainId = SampleChainOptions.DefaultChainId;
        _signers.SetFromL1(chainId, new SignerUpdate(_otherSigner.Address.ToString(), L1Time: _time.GetUtcNow()));
        _signers.Set(chainId, new SignerSet(_sequencer.Address.ToString()));
        Assert.Equal(GossipRule.None, Validate(_otherSigner.ToMessage(Blocks[9])));

        _signers.Set(chainId, new SignerSet(_otherSigner.Address.ToString()));
        Assert.Equal(GossipRule.WrongSigner, Validate(_sequencer.ToMessage(Blocks[10])));
    }

    [Fact]
    public void Clock_skew_is_reported_when_every_new_block_seems_early()
    {
        _time.SkipWall(TimeSpan.FromSeconds(-20));
        for (int n = 10; n < 13; n++) Assert.Equal(GossipRule.TooEarly, Validate(_sequencer.ToMessage(Blocks[n])));
        Assert.InRange(_gossip.DrainReceived(1, "silo").ClockAhead ?? 0, 20, 30);
        At(Blocks[13]);
        Assert.Equal(GossipRule.None, Validate(_sequencer.ToMessage(Blocks[13])));
        Assert.Null(_gossip.DrainReceived(1, "silo").ClockAhead);
    }

    [Fact]
    public void Gossip_is_validated_with_reloaded_hardfork_times()
    {
        ServedChain served = _gossip.Served;
        served.Reload(TestChain.WithLastFork(Chain.Spec, Fork.Holocene), served.Options);
        Assert.Equal(GossipRule.OtherLayout, Validate(_sequencer.ToMessage(Blocks[10])));

        served.Reload(Chain.Spec, served.Options);

        Assert.Equal(GossipRule.None, Validate(_sequencer.ToMessage(Blocks[10])));
    }

    [Fact]
    public void Seventh_block_at_one_height_is_rejected()
    {
        SeenBlocks seen = new();
        for (ulong fork = 0; fork < SeenBlocks.OfHeightMax; fork++) Assert.Equal(
            GossipRule.None, seen.Validate(TestChainId(5, fork)));
        Assert.Equal(GossipRule.TooManyOfHeight, seen.Validate(TestChainId(5, 99)));
        Assert.Equal(GossipRule.None, seen.Validate(TestChainId(6, 0)));
        for (ulong n = 100; n < 100 + SeenBlocks.HeightsMin; n++) seen.Validate(TestChainId(n, 0));
        Assert.Equal(GossipRule.None, seen.Validate(TestChainId(5, 99)));   // the height was evicted
    }

    public void Dispose()
    {
        _sequencer.Dispose();
        _otherSigner.Dispose();
        foreach (PeerIdentity peer in _peers) peer.Dispose();
    }

    private static OpSync.Codec.Primitives.BlockId TestChainId(ulong number, ulong fork) =>
        new(number, new OpSync.Codec.Primitives.Hash32(
            [.. BitConverter.GetBytes(number), .. BitConverter.GetBytes(fork), .. new byte[16]]));

    /// <summary>Sets the clock to a block's timestamp.</summary>
    private void At(SampleBlock block) =>
        _time.SkipWall(DateTimeOffset.FromUnixTimeSeconds((long)block.Facts.Timestamp) - _time.GetUtcNow());

    private GossipRule Validate(byte[] data, int peer = 0)
    {
        ValueTask<GossipRule> judging = _gossip.ValidateAsync(
            new GossipMessage(Topic, data, _gossip.IdOf(Topic, data), _peers[peer].Id, _time.GetTimestamp()));
        Assert.True(judging.IsCompleted);
        return judging.GetAwaiter().GetResult();
    }

    private sealed class StoreQueue : IStoreQueue
    {
        public List<StoreJob> Jobs { get; } = [];

        public bool IsFull { get; set; }

        public bool IsEvacuating => false;

        public bool TryJoin(RangeKey range, OpSync.Codec.Primitives.Hash32 hash, TrustRank rank) => false;

        public bool TryEnqueue(StoreJob job)
        {
            if (!IsFull) Jobs.Add(job);
            return !IsFull;
        }

        public bool IsQueued(ulong chainId, OpSync.Codec.Primitives.Hash32 hash) => false;
    }
}
