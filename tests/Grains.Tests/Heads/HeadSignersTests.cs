using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Modules.Heads.Following;
using OpSync.Sync.Chains;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Heads;

/// <summary>The signers after a restart, when L1 has replaced the configured one.</summary>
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

    [Fact]
    public void Retired_signer_stays_invalid() =>
        Assert.Equal(new SignerSet($"{OnL1}"), new HeadSigners(_options, _document, _time).Set);

    [Fact]
    public void Retired_signer_stays_invalid_with_a_document_of_an_earlier_release() =>
        Assert.Equal(new SignerSet($"{OnL1}"), new HeadSigners(_options, new HeadDocument { Signer = $"{OnL1}" }, _time).Set);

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

    private static Address AddressOf(byte value) => new(Enumerable.Repeat(value, Address.Size).ToArray());
}
