using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Demo.Samples;
using Xunit;

namespace OpSync.Codec.Tests.OpStack;

/// <summary>Base block timestamps and the deposit that carries them.</summary>
public sealed class TimeDepositTests
{
    private const ulong Genesis = 1_800_000_000, FirstOfDenim = 5;

    private static readonly ChainSpec Chain = new(
        8_453, new BlockId(0, new Hash32(new byte[32])), Genesis, default, ForkSchedule.FromGenesis(Fork.Jovian),
        new BlockTime(0, 2_000), new BlockTime(FirstOfDenim, 200))
    { DenimTime = Genesis + 9 };

    private static readonly SampleSequencer Sequencer = new(Chain.ChainId);

    [Theory]
    [InlineData("base-mainnet", 53_556_126ul, 1_793_901_599_000)]
    [InlineData("base-mainnet", 53_556_127ul, 1_793_901_601_000)]
    [InlineData("base-mainnet", 53_556_128ul, 1_793_901_601_200)]
    [InlineData("base-mainnet", 53_556_132ul, 1_793_901_602_000)]
    [InlineData("base-mainnet", 53_766_445ul, 1_793_943_664_600)]   // as reported by the live chain
    [InlineData("base-sepolia", 48_418_656ul, 1_792_605_600_000)]
    public void Base_block_timestamp_in_milliseconds_is_derived_from_its_height(string network, ulong number, long milliseconds)
    {
        Assert.True(SuperchainRegistry.TryGet(network, out ChainSpec? chain, out _));
        Assert.Equal(milliseconds, chain.TimeOf(number).ToUnixTimeMilliseconds());
        Assert.Equal((ulong)milliseconds / 1_000, chain.TimestampOf(number));
        Assert.Equal(chain.BlockTimes[^1].FromNumber, chain.FirstDenimBlock);
    }

    /// <summary>Source hashes as computed by Base's own software.</summary>
    [Theory]
    [InlineData(2ul, 0, "002c6109309955fa0a804192573fbb620035638bfc135b9190bc5f3dd964498a")]
    [InlineData(3ul, 200, "1ad4ef655c527f07678b9b8a465b2fca1ebbfc4a7d3dec72485f547f49fce2a8")]
    public void Deposit_has_the_source_hash_of_its_block_and_its_milliseconds(ulong number, int milliseconds, string source)
    {
        byte[] deposit = Deposit(number, milliseconds);
        Assert.Equal($"7ef877a0{source}94", Convert.ToHexStringLower(deposit.AsSpan(0, 37)));
        Assert.Equal($"a486bdf394{milliseconds:x64}", Convert.ToHexStringLower(deposit.AsSpan(85)));
    }

    [Fact]
    public void Block_is_accepted_without_a_time_deposit_before_Denim_and_with_the_right_one_after()
    {
        for (ulong number = 1; number < FirstOfDenim; number++) Assert.Equal(GossipRule.None, Validate(number));
        for (ulong number = FirstOfDenim; number < 20; number++)
            Assert.Equal(GossipRule.None, Validate(number, Deposit(number, (int)((number - FirstOfDenim) % 5 * 200))));
    }

    [Fact]
    public void Block_with_a_missing_or_wrong_time_deposit_is_rejected()
    {
        const ulong number = FirstOfDenim + 7;   // 1.4 s after the first one
        byte[] right = Deposit(number, 400), user = [2, 0xc0];
        Assert.Equal(GossipRule.None, Validate(number, right, user));
        Assert.Equal(GossipRule.TimeDeposit, Validate(number));
        Assert.Equal(GossipRule.TimeDeposit, Validate(number, user, right));
        Assert.Equal(GossipRule.TimeDeposit, Validate(number, right, right));
        Assert.Equal(GossipRule.TimeDeposit, Validate(number, Deposit(number, 600)));
        Assert.Equal(GossipRule.TimeDeposit, Validate(number, Deposit(number + 5, 400)));
        Assert.Equal(GossipRule.TimeDeposit, Validate(FirstOfDenim - 1, Deposit(FirstOfDenim - 1, 0)));
        for (int i = 0; i < right.Length; i++)
        {
            byte[] changed = [.. right];
            changed[i] ^= 1;
            Assert.Equal(GossipRule.TimeDeposit, Validate(number, changed));
        }
    }

    [Fact]
    public void Block_whose_timestamp_does_not_match_its_height_is_rejected() => Assert.Equal(
        GossipRule.TimeDeposit, Validate(Chain, FirstOfDenim, Chain.TimestampOf(FirstOfDenim) + 1, Deposit(FirstOfDenim, 0)));

    [Fact]
    public void Time_deposits_are_not_validated_on_a_chain_without_Denim()
    {
        ChainSpec other = new(
            Chain.ChainId, Chain.Genesis, Genesis, default, ForkSchedule.FromGenesis(Fork.Lagoon), new BlockTime(0, 2_000));
        Assert.Equal(GossipRule.None, Validate(other, 3, Genesis + 6, Deposit(3, 0), Deposit(3, 0)));
    }

    private static byte[] Deposit(ulong number, int milliseconds)
    {
        byte[] deposit = new byte[TimeDeposit.Size];
        TimeDeposit.Write(number, milliseconds, deposit);
        return deposit;
    }

    private static GossipRule Validate(ulong number, params byte[][] behindTheFirst) =>
        Validate(Chain, number, Chain.TimestampOf(number), behindTheFirst);

    private static GossipRule Validate(ChainSpec chain, ulong number, ulong timestamp, params byte[][] behindTheFirst)
    {
        ExecutionPayload payload = new() { BlockNumber = number, Timestamp = timestamp };
        payload.Transactions.Add(new byte[] { L1Attributes.DepositType });
        foreach (byte[] transaction in behindTheFirst) payload.Transactions.Add(transaction);
        payload.BlockHash = payload.ComputeBlockHash(PayloadVersion.V4);
        byte[] ssz = payload.ToSsz(PayloadVersion.V4), message = SampleSequencer.Pack(Sequencer.Sign(ssz), ssz);
        return new GossipedBlockReader(chain).Read(
            message, PayloadVersion.V4, new BlockSigners(Sequencer.Address), (long)timestamp, out _, out _);
    }
}
