using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.GossipRules;

namespace OpSync.Sync.Tests.Modules.Heads.GossipRules;

/// <summary>The chain has one block a second.</summary>
public sealed class BuiltInSignerMonitorTests
{
    private BuiltInSignerMonitor _monitor = new(isSuspended: false);
    private Instant _now = (Instant)DateTimeOffset.UnixEpoch;
    private ulong _tip;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Signer_is_suspended_after_another_key_has_signed_the_source_blocks_for_2_minutes(bool isSourceFirst)
    {
        Action<BlockId>[] events = isSourceFirst ? [Report, SignOther] : [SignOther, Report];
        Produce(120, events);
        Assert.False(_monitor.IsSuspended);

        Produce(1, events);
        Assert.True(_monitor.IsSuspended);
    }

    [Fact]
    public void Re_signed_blocks_suspend_nothing_while_the_signer_signs_some_of_them()
    {
        for (int round = 0; round < 5; round++)
        {
            Produce(100, SignOther, Report);
            Produce(1, SignOther, Report, SignBuiltIn);
            Assert.False(_monitor.IsSuspended);
        }
    }

    [Fact]
    public void Signer_whose_blocks_do_not_arrive_stays_trusted_without_another_key()
    {
        Produce(1_000, Report);
        Assert.False(_monitor.IsSuspended);
    }

    [Fact]
    public void Blocks_of_another_key_that_the_source_does_not_report_suspend_nothing()
    {
        Produce(1_000, Report, block => SignOther(Forged(block)));
        Assert.False(_monitor.IsSuspended);
    }

    [Fact]
    public void Re_signed_blocks_around_a_halt_of_the_chain_suspend_nothing()
    {
        Produce(1, SignOther, Report);
        _now += TimeSpan.FromHours(1);
        SignOther(Real(_tip));
        Report(Real(_tip));
        Produce(1, SignOther, Report);
        Assert.False(_monitor.IsSuspended);
    }

    [Fact]
    public void Forged_blocks_of_the_retired_key_do_not_prevent_its_suspension()
    {
        Produce(121, block => SignBuiltIn(Forged(block)), SignOther, Report);
        Assert.True(_monitor.IsSuspended);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Source_that_reports_only_batches_decides_by_the_signatures_from_minutes_before(bool isSignerActive)
    {
        for (int batch = 0; batch < 3; batch++)
        {
            Produce(300, isSignerActive ? [SignOther, SignBuiltIn] : [SignOther]);
            Report(Real(_tip - 200));
        }

        Assert.Equal(!isSignerActive, _monitor.IsSuspended);
    }

    [Fact]
    public void Flood_of_other_keys_does_not_hide_the_blocks_of_the_signer()
    {
        for (int batch = 0; batch < 3; batch++)
        {
            Produce(100, SignBuiltIn);
            for (ulong n = 1; n <= 5_000; n++) SignOther(Forged(Real((_tip * 5_000) + n)));
            SignOther(Real(_tip));
            Report(Real(_tip));
        }

        Assert.False(_monitor.IsSuspended);
    }

    [Fact]
    public void Trust_returns_after_only_the_signer_has_signed_the_source_blocks_for_10_minutes()
    {
        Produce(121, SignOther, Report);
        Produce(600, SignBuiltIn, Report);
        Assert.True(_monitor.IsSuspended);

        Produce(1, SignBuiltIn, Report);
        Assert.False(_monitor.IsSuspended);
    }

    [Fact]
    public void Retired_key_regains_no_trust_by_re_signing_while_another_key_signs()
    {
        _monitor = new BuiltInSignerMonitor(isSuspended: true);
        for (int round = 0; round < 3; round++)
        {
            Produce(500, SignBuiltIn, Report);
            Produce(1, SignOther);
            Assert.True(_monitor.IsSuspended);
        }
    }

    [Fact]
    public void Trust_does_not_return_through_silence_or_blocks_that_the_source_does_not_report()
    {
        _monitor = new BuiltInSignerMonitor(isSuspended: true);
        Produce(1_000, Report, block => SignBuiltIn(Forged(block)));
        Assert.True(_monitor.IsSuspended);
    }

    private static BlockId Real(ulong number) => new(number, default);

    private static BlockId Forged(BlockId block) => new(block.Number, new Hash32([1, .. new byte[31]]));

    private void Produce(int blocks, params Action<BlockId>[] events)
    {
        for (int i = 0; i < blocks; i++)
        {
            _now += TimeSpan.FromSeconds(1);
            _tip++;
            foreach (Action<BlockId> apply in events) apply(Real(_tip));
        }
    }

    private void Report(BlockId block) => _monitor.OnSourceBlock(block, _now);

    private void SignBuiltIn(BlockId block) => _monitor.OnBuiltInBlock(block, _now);

    private void SignOther(BlockId block) => _monitor.OnOtherBlock(block, _now);
}
