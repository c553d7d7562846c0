using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Devp2p.Records;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Devp2p.Tests.Records;

public class ForkListTests
{
    private const ulong Now = 1_797_800_000;   // December 2026

    /// <summary>Ethereum's hardforks up to Shanghai. EIP-2124 and EIP-6122 list their fork IDs.</summary>
    private static readonly ForkList Ethereum = new(
        Hash32.Parse("0xd4e56740f876aef8c010b86a40d5f56745a118d0906a34e69aec8c0db1cb8fa3"), 0,
        [
            1_150_000, 1_920_000, 2_463_000, 2_675_000, 4_370_000, 7_280_000, 7_280_000, 9_069_000, 9_200_000, 12_244_000,
            12_965_000, 13_773_000, 15_050_000,
        ],
        [1_681_338_455]);

    [Theory]
    [InlineData(0, 0, 0xfc64ec04u, 1_150_000ul)]
    [InlineData(1_149_999, 0, 0xfc64ec04u, 1_150_000ul)]
    [InlineData(1_150_000, 0, 0x97c2c34cu, 1_920_000ul)]
    [InlineData(1_920_000, 0, 0x91d1f948u, 2_463_000ul)]
    [InlineData(2_463_000, 0, 0x7a64da13u, 2_675_000ul)]
    [InlineData(2_675_000, 0, 0x3edd5b10u, 4_370_000ul)]
    [InlineData(4_370_000, 0, 0xa00bc324u, 7_280_000ul)]
    [InlineData(7_280_000, 0, 0x668db0afu, 9_069_000ul)]
    [InlineData(20_000_000, 1_681_338_454, 0xf0afd0e3u, 1_681_338_455ul)]
    [InlineData(20_000_000, 1_681_338_455, 0xdce96c2du, 0ul)]
    public void Ethereum_fork_ids_match_the_eips(ulong number, ulong time, uint hash, ulong next) =>
        Assert.Equal(new ForkId(hash, next), Ethereum.At(number, time));

    [Fact]
    public void Devnet_fork_ids_match_those_announced_by_op_geth()
    {
        string file = Path.Combine(RepositoryRoot.Directory, "tests/Vectors/devnet/rollup.json");
        Assert.True(RollupConfig.TryRead(File.ReadAllBytes(file), out ChainSpec? chain, out string? error), error);
        Assert.True(ForkList.TryCreate(chain, out ForkList? forks));

        uint[] hashes =
        [
            0x22e15a71, 0xbcc5c1e1, 0x6c2367a9, 0x5caff902, 0x2861df9c, 0xd369e973, 0x534a5250, 0x8863fc95, 0xac57e880,
            0xeae8062c,
        ];
        for (int i = 0; i < hashes.Length; i++)
        {
            ulong next = 1_797_609_693 + 100 * (ulong)i;
            Assert.Equal(new ForkId(hashes[i], i < 9 ? next : 0), forks.At(1, next - 1));
        }
    }

    [Theory]
    [InlineData("op-mainnet", Now, 0xc29239afu, 1_799_683_201ul)]
    [InlineData("op-mainnet", 1_799_683_201, 0x51cd8e22u, 0ul)]
    [InlineData("op-sepolia", Now, 0xab18dc9au, 0ul)]
    [InlineData("base-mainnet", Now, 0x169d85a3u, 0ul)]
    [InlineData("base-mainnet", 1_793_901_599, 0x68647e86u, 1_793_901_600ul)]
    [InlineData("base-sepolia", Now, 0xc6757f44u, 0ul)]
    [InlineData("unichain-mainnet", Now, 0x1faa456eu, 1_799_683_201ul)]
    [InlineData("ink-mainnet", Now, 0x1d36535du, 1_799_683_201ul)]
    [InlineData("soneium-mainnet", Now, 0x7f489745u, 1_799_683_201ul)]
    public void Public_chain_fork_ids_match_the_live_networks(string name, ulong time, uint hash, ulong next)
    {
        Assert.True(SuperchainRegistry.TryGet(name, out ChainSpec? chain, out _));
        Assert.True(ForkList.TryCreate(chain, out ForkList? forks));
        Assert.Equal(new ForkId(hash, next), forks.At(150_000_000, time));

        // The same for a chain that was written to a file.
        Assert.True(RollupConfig.TryRead(RollupConfig.Write(chain), out chain, out _));
        Assert.True(ForkList.TryCreate(chain, out forks));
        Assert.Equal(new ForkId(hash, next), forks.At(150_000_000, time));
    }

    // The EIP-2124 test cases at Petersburg, with no next hardfork known.
    [Theory]
    [InlineData(7_987_396, 0x668db0afu, 0ul, ForkIdVerdict.Fits)]
    [InlineData(7_987_396, 0x668db0afu, ulong.MaxValue, ForkIdVerdict.Fits)]
    [InlineData(7_279_999, 0xa00bc324u, 0ul, ForkIdVerdict.Fits)]
    [InlineData(7_279_999, 0xa00bc324u, 7_280_000ul, ForkIdVerdict.Fits)]
    [InlineData(7_279_999, 0xa00bc324u, ulong.MaxValue, ForkIdVerdict.Fits)]
    [InlineData(7_987_396, 0xa00bc324u, 7_280_000ul, ForkIdVerdict.Fits)]
    [InlineData(7_987_396, 0x3edd5b10u, 4_370_000ul, ForkIdVerdict.Fits)]
    [InlineData(7_279_999, 0x668db0afu, 0ul, ForkIdVerdict.Fits)]
    [InlineData(4_369_999, 0xa00bc324u, 7_280_000ul, ForkIdVerdict.Fits)]
    [InlineData(7_987_396, 0xa00bc324u, 0ul, ForkIdVerdict.RemoteOutdated)]
    [InlineData(7_987_396, 0x5cddc0e1u, 0ul, ForkIdVerdict.Unknown)]
    [InlineData(7_987_396, 0xafec6b27u, 0ul, ForkIdVerdict.Unknown)]
    [InlineData(88_888_888, 0x668db0afu, 88_888_888ul, ForkIdVerdict.Unknown)]
    [InlineData(7_279_999, 0xa00bc324u, 7_279_999ul, ForkIdVerdict.Unknown)]
    public void Remote_fork_ids_are_validated_per_eip_2124(ulong number, uint hash, ulong next, ForkIdVerdict verdict)
    {
        ForkList petersburg = new(Ethereum.Genesis, 0, [1_150_000, 1_920_000, 2_463_000, 2_675_000, 4_370_000, 7_280_000], []);
        Assert.Equal(verdict, petersburg.Validate(new ForkId(hash, next), number, 0));
    }

    [Fact]
    public void Small_timestamps_of_a_test_chain_are_not_mistaken_for_block_numbers()
    {
        ForkList forks = new(default, 0, [], [780, 840]);
        Assert.Equal(780ul, forks.At(1_000, 779).Next);
        Assert.Equal(ForkIdVerdict.Fits, forks.Validate(forks.At(0, 780), 1_000, 779));
        Assert.Equal(ForkIdVerdict.Unknown, forks.Validate(forks.At(0, 840) with { Next = 900 }, 1, 900));
    }
}
