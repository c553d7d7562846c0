using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Modules.Heads.Following;
using OpSync.Sync.Chains;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Heads.Following;

/// <summary>The signers after a restart, when L1 has replaced the configured one or the built-in one is suspended.</summary>
public sealed class HeadSignersTests
{
    private static readonly Address Retired = AddressOf(1);
    private static readonly Address OnL1 = AddressOf(2);

    private readonly FakeTime _time = new(DateTimeOffset.UnixEpoch);
    private readonly HeadDocument _document = new();
    private readonly FollowOptions _options = new() { Signer = Retired, L1 = new Uri("http://l1.example/") };

    public HeadSignersTests()
    {
        HeadSigners signers = new(_options, _document, _time);
        signers.Apply(new SignerUpdate($"{OnL1}"));
        signers.Save(_document);
        _time.Advance(SignerRotation.Grace);
    }

    private FollowOptions BuiltIn => _options with { IsNetworkSigner = true };

    [Fact]
    public void Retired_signer_stays_invalid() =>
        Assert.Equal(new SignerSet($"{OnL1}"), new HeadSigners(_options, _document, _time).Set);

    [Fact]
    public void Retired_signer_stays_invalid_with_a_document_of_an_earlier_release() =>
        Assert.Equal(new SignerSet($"{OnL1}"), new HeadSigners(_options, new HeadDocument { Signer = $"{OnL1}" }, _time).Set);

    /// <param name="configured">Null up to 0.3.0.</param>
    [Theory]
    [InlineData("0x57cacbb0d30b01eb2462e5dc940c161aff3230d3", null)]   // OP Sepolia's built-in signer up to 0.7.0
    [InlineData("0x57cacbb0d30b01eb2462e5dc940c161aff3230d3", "")]
    [InlineData("0x0303030303030303030303030303030303030303", "0x0303030303030303030303030303030303030303")]
    public void Signer_that_an_earlier_release_did_not_read_from_L1_is_dropped(string stored, string? configured)
    {
        HeadSigners signers = new(BuiltIn, new HeadDocument { Signer = stored, ConfiguredSigner = configured }, _time);
        signers.Apply(new SignerUpdate(null, "401"));

        Assert.Equal((new SignerSet($"{Retired}") { BuiltIn = $"{Retired}" }, "network"), (signers.Set, signers.From));
        Assert.Equal(stored, signers.Apply(new SignerUpdate(stored, L1Time: _time.GetUtcNow().AddSeconds(-12))));
    }

    [Theory]
    [InlineData("")]
    [InlineData("0x0303030303030303030303030303030303030303")]
    public void Signer_that_an_earlier_release_read_from_L1_is_kept(string configured)
    {
        HeadSigners signers = new(BuiltIn, new HeadDocument { Signer = $"{OnL1}", ConfiguredSigner = configured }, _time);

        Assert.Equal((new SignerSet($"{OnL1}"), "L1"), (signers.Set, signers.From));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Removed_setting_stays_trusted_only_if_L1_confirmed_it(bool isConfirmed)
    {
        HeadDocument document = new();
        HeadSigners signers = new(_options, document, _time);
        if (isConfirmed) signers.Apply(new SignerUpdate($"{Retired}"));
        signers.Save(document);

        Assert.Equal(isConfirmed, new HeadSigners(_options with { Signer = null }, document, _time).HasSigner);
    }

    [Fact]
    public void Changed_setting_applies_without_an_L1_response() =>
        Assert.Equal($"{AddressOf(3)}", new HeadSigners(_options with { Signer = AddressOf(3) }, _document, _time).Set.Current);

    [Fact]
    public void Configured_signer_applies_once_L1_is_removed() =>
        Assert.Equal($"{Retired}", new HeadSigners(_options with { L1 = null }, _document, _time).Set.Current);

    [Fact]
    public void Block_of_the_new_signer_retires_the_previous_one_also_after_a_restart()
    {
        HeadSigners signers = new(_options, _document, _time);
        signers.Apply(new SignerUpdate($"{AddressOf(3)}"));
        Assert.False(signers.Confirm($"{OnL1}"));
        Assert.Equal($"{OnL1}", signers.Set.Previous);

        Assert.True(signers.Confirm($"{AddressOf(3)}"));
        signers.Save(_document);

        HeadSigners restarted = new(_options, _document, _time);
        Assert.Equal(new SignerSet($"{AddressOf(3)}") { Retired = $"{OnL1}" }, restarted.Set);
        _time.Advance(SignerRotation.Grace);
        Assert.Equal(new SignerSet($"{AddressOf(3)}"), restarted.Set);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Previous_signer_returns_only_with_an_L1_block_after_the_change_also_after_a_restart(bool isConfirmed)
    {
        DateTimeOffset changedAt = _time.GetUtcNow();
        HeadSigners signers = new(_options, _document, _time);
        signers.Apply(new SignerUpdate($"{AddressOf(3)}", L1Time: changedAt));
        if (isConfirmed) signers.Confirm($"{AddressOf(3)}");
        signers.Save(_document);
        _time.Advance(TimeSpan.FromMinutes(10));
        signers = new HeadSigners(_options, _document, _time);

        Assert.Null(signers.Apply(new SignerUpdate($"{OnL1}", L1Time: changedAt.AddSeconds(-12))));
        Assert.False(signers.Confirm($"{OnL1}"));
        Assert.Equal($"{AddressOf(3)}", signers.Set.Current);

        signers.Apply(new SignerUpdate($"{OnL1}", L1Time: changedAt.AddSeconds(12)));
        Assert.Equal(new SignerSet($"{OnL1}", $"{AddressOf(3)}"), signers.Set);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Suspension_survives_a_restart_also_with_an_L1_endpoint_that_does_not_respond(bool hasL1)
    {
        HeadSigners signers = RestartSuspended(BuiltIn with { L1 = hasL1 ? _options.L1 : null });
        signers.Apply(new SignerUpdate(null, "connection refused"));
        signers.Save(_document);

        Assert.Equal(new SignerSet(null) { BuiltIn = $"{Retired}" }, new HeadSigners(BuiltIn, _document, _time).Set);
    }

    [Fact]
    public void Suspended_signer_gets_no_grace_period_when_L1_a_setting_or_a_release_replaces_it()
    {
        SignerSet expected = new($"{OnL1}") { Retired = $"{Retired}" };
        HeadSigners signers = RestartSuspended(BuiltIn);
        signers.Apply(new SignerUpdate($"{OnL1}"));

        Assert.Equal(expected, signers.Set);
        Assert.Equal(expected, RestartSuspended(_options with { Signer = OnL1 }).Set);
        Assert.Equal(expected with { BuiltIn = $"{OnL1}" }, RestartSuspended(BuiltIn with { Signer = OnL1 }).Set);
    }

    [Fact]
    public void Suspension_ends_when_L1_or_a_setting_names_the_built_in_signer()
    {
        HeadSigners signers = RestartSuspended(BuiltIn);

        Assert.NotNull(signers.Apply(new SignerUpdate($"{Retired}")));
        Assert.Equal(new SignerSet($"{Retired}"), signers.Set);
        Assert.Equal(new SignerSet($"{Retired}"), RestartSuspended(_options).Set);
    }

    [Theory]
    [InlineData(true, false, true)]
    [InlineData(true, true, false)]
    [InlineData(false, false, false)]
    public void Only_a_built_in_signer_that_L1_has_not_confirmed_is_suspended(bool isBuiltIn, bool isOnL1, bool isSuspended)
    {
        HeadSigners signers = new(_options with { IsNetworkSigner = isBuiltIn }, new HeadDocument(), _time);
        if (isOnL1) signers.Apply(new SignerUpdate($"{Retired}"));

        for (ulong number = 1; number <= 3; number++)
        {
            _time.Advance(TimeSpan.FromMinutes(1));
            L2BlockRef block = new(new BlockId(number, default), default, 0, null, 0);
            signers.Observe(new GossipedBlocks([], 1, "silo") { ByOtherKeys = [block.Id] });
            signers.Observe(new SourceUpdate(block, null, null, null));
        }

        Assert.Equal(isSuspended, signers.IsSuspended);
    }

    private HeadSigners RestartSuspended(FollowOptions options) =>
        new(options, new HeadDocument { Signer = $"{Retired}", ConfiguredSigner = "", IsSignerSuspended = true }, _time);

    private static Address AddressOf(byte value) => new(Enumerable.Repeat(value, Address.Size).ToArray());
}
