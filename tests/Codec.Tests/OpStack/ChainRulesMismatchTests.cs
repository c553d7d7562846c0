using System.Buffers.Binary;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Demo.Samples;
using Xunit;

namespace OpSync.Codec.Tests.OpStack;

/// <summary>Distinguishes responses that are invalid only under our chain config from those that are invalid under any.</summary>
public class ChainRulesMismatchTests
{
    private const ulong Number = 3;
    private const ulong Time = SampleChain.GenesisTime + (Number * SampleChain.BlockSeconds);

    [Theory]
    [InlineData(Fork.Isthmus, Fork.Holocene, ChainRulesMismatchKind.NewerFork, Fork.Isthmus, false, "isthmus_time")]
    [InlineData(Fork.Isthmus, Fork.Delta, ChainRulesMismatchKind.NewerFork, Fork.Isthmus, false, "isthmus_time")]
    [InlineData(Fork.Ecotone, Fork.Canyon, ChainRulesMismatchKind.NewerFork, Fork.Ecotone, false, "ecotone_time")]
    [InlineData(Fork.Canyon, Fork.Regolith, ChainRulesMismatchKind.NewerFork, Fork.Canyon, false, "canyon_time")]
    [InlineData(Fork.Holocene, Fork.Isthmus, ChainRulesMismatchKind.OlderFork, Fork.Isthmus, true, "isthmus_time")]
    [InlineData(Fork.Regolith, Fork.Delta, ChainRulesMismatchKind.OlderFork, Fork.Canyon, true, "canyon_time")]
    public void Block_from_another_hardfork_reports_the_hardfork_and_its_hash(
        Fork chain, Fork rules, ChainRulesMismatchKind kind, Fork fork, bool isSet, string key)
    {
        SampleBlock block = BlockOf(chain);
        ChainRulesMismatch gap = Assert.NotNull(Find(With(ForkSchedule.FromGenesis(rules)), block.ToWire()));
        Assert.Equal(new ChainRulesMismatch(kind, Number, block.Facts.Hash, fork, isSet, Time, Time, 0), gap);
        Assert.Equal(key, gap.ForkKey);
    }

    [Fact]
    public void Hardfork_configured_too_late_is_reported_as_NewerFork_with_IsForkSet()
    {
        Assert.True(ForkSchedule.TryCreate([0, 0, 0, 0, 0, 0, 0, 0, Time + 1], out ForkSchedule? forks, out _));
        Assert.True(
            Find(With(forks), BlockOf(Fork.Isthmus).ToWire()) is { Kind: ChainRulesMismatchKind.NewerFork, IsForkSet: true });
    }

    [Theory]
    [InlineData(1_000, SampleChain.GenesisTime, 2_000)]
    [InlineData(2_000, SampleChain.GenesisTime + 1, 0)]
    public void Unexpected_timestamp_reports_the_block_time_that_would_match(
        ulong milliseconds, ulong genesisTime, ulong expected)
    {
        Assert.True(ForkSchedule.TryCreate(
            [0, 0, 0, 0, 0, 0, 0, 0, genesisTime == SampleChain.GenesisTime ? Time : Time + 1], out ForkSchedule? forks, out _));
        SampleBlock block = BlockOf(genesisTime == SampleChain.GenesisTime ? Fork.Isthmus : Fork.Holocene);
        ChainRulesMismatch gap = Assert.NotNull(Find(With(forks, milliseconds, genesisTime), block.ToWire()));
        Assert.Equal(
            (ChainRulesMismatchKind.OtherTime, Time, expected, block.Facts.Hash), (gap.Kind, gap.Time, gap.BlockTime, gap.Hash));
    }

    [Fact]
    public void Payload_with_a_slightly_larger_fixed_part_than_V4_indicates_an_unknown_hardfork()
    {
        SampleBlock block = BlockOf(Fork.Isthmus);
        ChainRulesMismatch gap = Assert.NotNull(Find(With(ForkSchedule.FromGenesis(Fork.Karst)), Grown(block, by: 32)));
        Assert.Equal((ChainRulesMismatchKind.UnknownFork, default(Hash32)), (gap.Kind, gap.Hash));
        Assert.Null(Find(With(ForkSchedule.FromGenesis(Fork.Karst)), Grown(block, by: 2_000)));
    }

    [Fact]
    public void Next_wire_version_indicates_an_unknown_hardfork_and_a_distant_one_is_invalid()
    {
        byte[] response = BlockOf(Fork.Isthmus).ToWire();
        response[1] = 2;
        Assert.Equal(ChainRulesMismatchKind.UnknownFork, Find(With(ForkSchedule.FromGenesis(Fork.Isthmus)), response)?.Kind);
        response[1] = 16;
        Assert.Null(Find(With(ForkSchedule.FromGenesis(Fork.Isthmus)), response));
    }

    [Fact]
    public void Response_that_is_invalid_under_any_config_is_not_reported_as_a_rules_mismatch()
    {
        ChainSpec rules = With(ForkSchedule.FromGenesis(Fork.Holocene));
        SampleBlock block = BlockOf(Fork.Isthmus);
        Assert.Null(new PayloadResponseReader(rules).FindRulesMismatch(block.ToWire(), Number + 1));
        Assert.Null(Find(rules, []));
        Assert.Null(Find(rules, [0, 1, 0, 0, 0]));
        Assert.Null(Find(rules, [1]));

        byte[] ssz = [.. block.Ssz];
        ssz[40] ^= 1;   // the declared hash no longer matches the block
        Assert.Null(Find(rules, PayloadResponse.Encode(ssz, PayloadVersion.V4)));

        byte[] wire = block.ToWire();
        for (int length = 0; length < wire.Length; length += 7) Assert.Null(Find(rules, wire[..length]));
    }

    private static SampleBlock BlockOf(Fork fork) =>
        new SampleChain(new SampleChainOptions { Profile = SampleProfile.Small, Fork = fork }).Blocks(Number).Last();

    private static ChainRulesMismatch? Find(ChainSpec rules, byte[] response)
    {
        PayloadResponseReader reader = new(rules);
        Assert.NotEqual(PayloadFault.None, reader.Read(response, Number, out _));
        return reader.FindRulesMismatch(response, Number);
    }

    private static ChainSpec With(
        ForkSchedule forks, ulong milliseconds = 1_000 * SampleChain.BlockSeconds, ulong genesisTime = SampleChain.GenesisTime) =>
        new(SampleChainOptions.DefaultChainId, default, genesisTime, default, forks, new BlockTime(0, milliseconds));

    /// <summary>The block with new fields at the end of its fixed part.</summary>
    private static byte[] Grown(SampleBlock block, int by)
    {
        const int Envelope = 32, Fixed = 560;
        byte[] ssz = [.. block.Ssz[..(Envelope + Fixed)], .. new byte[by], .. block.Ssz[(Envelope + Fixed)..]];
        foreach (int at in (int[])[436, 504, 508])
        {
            Span<byte> offset = ssz.AsSpan(Envelope + at);
            BinaryPrimitives.WriteUInt32LittleEndian(offset, BinaryPrimitives.ReadUInt32LittleEndian(offset) + (uint)by);
        }

        return PayloadResponse.Encode(ssz, PayloadVersion.V4);
    }
}
