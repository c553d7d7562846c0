using System.Text.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Codec.Transactions;
using OpSync.Demo.Samples;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Codec.Tests.Samples;

public class SampleChainTests
{
    public static TheoryData<SampleProfile, Fork> All =>
        [.. from profile in Enum.GetValues<SampleProfile>() from fork in Enum.GetValues<Fork>() select (profile, fork)];

    [Theory]
    [MemberData(nameof(All))]
    public void Blocks_of_every_profile_and_fork_are_accepted_and_linked(SampleProfile profile, Fork fork)
    {
        SampleChain chain = new(new SampleChainOptions { Profile = profile, Fork = fork });
        (int size, int count) = profile switch
        {
            SampleProfile.Default => (30_000, 60),
            SampleProfile.Small => (1_000, 2),
            SampleProfile.Large => (60_000, 120),
            _ => (1_000_000, 500),
        };
        PayloadResponseReader reader = new(chain.Spec);
        BlockId parent = chain.Genesis.Facts.Id;
        Assert.Equal(chain.Spec.Genesis, parent);
        Assert.Equal(PayloadFault.None, reader.Read(chain.Genesis.ToWire(), 0, out _));
        foreach (SampleBlock block in chain.Blocks(3))
        {
            Assert.Equal(PayloadFault.None, reader.Read(block.ToWire(), parent.Number + 1, out BlockInfo facts));
            Assert.Equal(block.Facts, facts);
            Assert.Equal(parent.Hash, facts.ParentHash);
            Assert.Equal(chain.Spec.TimestampOf(facts.Number), facts.Timestamp);
            Assert.Equal(count, facts.TransactionCount);
            Assert.InRange(facts.SszLength, size * 98 / 100, size * 104 / 100);
            parent = facts.Id;
        }

        Assert.Equal(3ul, parent.Number);
    }

    [Fact]
    public void Default_blocks_hardly_compress_and_have_transactions_of_many_sizes()
    {
        foreach (SampleBlock block in new SampleChain(new SampleChainOptions()).Blocks(20))
        {
            Assert.True(block.ToWire().Length >= block.Ssz.Length * 8 / 10);
            ExecutionPayloadView.Read(block.Ssz, block.Facts.Version, out ExecutionPayloadView view);
            HashSet<int> sizes = [];
            for (int i = 0; i < view.Transactions.Count; i++) sizes.Add(view.Transactions[i].Length);
            Assert.True(sizes.Count > 30);
        }
    }

    [Fact]
    public void Every_transaction_has_a_valid_signature_and_a_unique_sender()
    {
        HashSet<Address> senders = [];
        byte[] halfOrder = Convert.FromHexString("7fffffffffffffffffffffffffffffff5d576e7357a4501ddfe92f46681b20a0");
        byte[] s = new byte[32];
        foreach (SampleBlock block in new SampleChain(new SampleChainOptions()).Blocks(3))
        {
            ExecutionPayloadView.Read(block.Ssz, block.Facts.Version, out ExecutionPayloadView view);
            for (int i = 1; i < view.Transactions.Count; i++)
            {
                Assert.True(TransactionView.TryRead(view.Transactions[i], out TransactionView transaction));
                Assert.True(transaction.TryGetSender(out Address sender));
                transaction.S.WriteBigEndian(s);
                Assert.True(s.AsSpan().SequenceCompareTo(halfOrder) <= 0);
                Assert.True(senders.Add(sender));
                Assert.True(UInt256.AddSaturated(view.BaseFeePerGas, transaction.MaxPriorityFeePerGas)
                    .CompareTo(transaction.MaxFeePerGas) <= 0);
            }
        }
    }

    [Fact]
    public void Equal_options_generate_equal_chains_and_different_seeds_different_chains()
    {
        SampleBlock[] first = [.. new SampleChain(new SampleChainOptions { Seed = 5 }).Blocks(5)];
        SampleBlock[] second = [.. new SampleChain(new SampleChainOptions { Seed = 5 }).Blocks(5)];
        SampleBlock[] other = [.. new SampleChain(new SampleChainOptions { Seed = 6 }).Blocks(5)];
        for (int i = 0; i < first.Length; i++)
        {
            Assert.Equal(first[i].Ssz, second[i].Ssz);
            Assert.NotEqual(first[i].Facts.Hash, other[i].Facts.Hash);
        }
    }

    [Fact]
    public void Default_sample_chain_has_the_pinned_block_hashes()
    {
        // Processes from different builds must generate the same chain.
        SampleChain chain = new(new SampleChainOptions());
        Assert.Equal(
            "0x15c453f052a039d3d2b8449769e182a92a62399aed6505c5712cccc151580258", chain.Genesis.Facts.Hash.ToString());
        Assert.Equal(
            "0xe7f842a9d6779bfe46dd7c4ac5cf723c7bc2ef39ad64e17ddecde1345bc6d12f", chain.Blocks(3).Last().Facts.Hash.ToString());
    }

    [Theory]
    [InlineData(Fork.Regolith)]
    [InlineData(Fork.Canyon)]
    [InlineData(Fork.Jovian)]
    public void Served_receipts_match_their_header_and_have_an_ERC20_transfer_per_transaction(Fork fork)
    {
        const string transfer = "0xddf252ad1be2c89b69c2b068fc378daa952ba7f163c4a11628f55a4df523b3ef";
        SampleChain chain = new(new SampleChainOptions { Fork = fork, BlockBytes = 3_500, HasReceipts = true });
        foreach (SampleBlock block in chain.Blocks(3))
        {
            ExecutionPayloadView.Read(block.Ssz, block.Facts.Version, out ExecutionPayloadView view);
            JsonElement json = JsonElement.Parse(SampleJson.Receipts(view, chain.Spec));
            Receipt[] receipts = ReceiptResults.Read(json);
            byte[] bloom = new byte[LogsBloom.Size];
            foreach (Receipt receipt in receipts) LogsBloom.Add(bloom, receipt.ReadLogs());

            Assert.Equal(view.ReceiptsRoot, ReceiptList.ComputeRoot(receipts, hasNonces: fork >= Fork.Canyon));
            Assert.Equal(view.LogsBloom.ToArray(), bloom);
            Assert.Equal(view.GasUsed, receipts[^1].CumulativeGasUsed);
            Assert.Equal(
                Enumerable.Repeat(transfer, 6),
                json.EnumerateArray().SelectMany(static r => r.GetProperty("logs").EnumerateArray())
                    .Select(static log => log.GetProperty("topics")[0].ToString()));
        }
    }

    [Fact]
    public void Forked_chain_matches_below_the_fork_point_and_is_valid_above()
    {
        SampleChainOptions options = new() { Profile = SampleProfile.Small };
        SampleChain split = new(options with { SplitAt = 4, SplitSeed = 99 });
        SampleBlock[] main = [.. new SampleChain(options).Blocks(8)], fork = [.. split.Blocks(8)];
        PayloadResponseReader reader = new(split.Spec);
        for (int i = 0; i < main.Length; i++)
        {
            Assert.Equal(i + 1 < 4, main[i].Facts.Hash == fork[i].Facts.Hash);
            Assert.Equal(PayloadFault.None, reader.Read(fork[i].ToWire(), (ulong)i + 1, out BlockInfo facts));
            Assert.Equal(i == 0 ? split.Genesis.Facts.Hash : fork[i - 1].Facts.Hash, facts.ParentHash);
        }

        Assert.Throws<ArgumentException>(() => new SampleChain(options with { SplitAt = 0 }));
    }
}
