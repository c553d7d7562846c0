using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Silo.Chains;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Heads.Following;

public sealed class SignerDirectoryTests
{
    private const ulong ChainId = 10;
    private const string Reported = "0x1111111111111111111111111111111111111111";
    private const string Read = "0x2222222222222222222222222222222222222222";

    [Theory]
    [InlineData(19, false, Read)]
    [InlineData(20, false, Reported)]
    [InlineData(20, true, Read)]
    public void Unchanged_report_of_the_head_grain_replaces_an_old_L1_read_that_no_block_confirms(
        int minutes, bool hasSigned, string expected)
    {
        FakeTime time = new();
        SignerDirectory signers = new(time);
        signers.Set(ChainId, new SignerSet(Reported));
        signers.SetFromL1(ChainId, new SignerUpdate(Read, L1Time: time.GetUtcNow()));
        Assert.True(Address.TryParse(Read, out Address read));
        if (hasSigned) signers.Confirm(ChainId, read);

        time.Advance(TimeSpan.FromMinutes(minutes));
        signers.Set(ChainId, new SignerSet(Reported));

        Assert.Equal(expected, signers.Get(ChainId).Current?.ToString());
    }
}
