using System.Text.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Snappy;
using OpSync.Demo.Samples;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Codec.Tests.OpStack;

public sealed class GossipedBlockTests
{
    private static readonly SampleChain Chain = new(new SampleChainOptions { Profile = SampleProfile.Small });
    private static readonly SampleBlock Block = Chain.Blocks(3).Last();
    private static readonly SampleSequencer Sequencer = new(SampleChainOptions.DefaultChainId);
    private static readonly BlockSigners Signers = new(Sequencer.Address);
    private static readonly long Now = (long)Block.Facts.Timestamp;

    [Fact]
    public void Real_sequencer_messages_are_valid_on_all_topics()
    {
        Assert.True(Address.TryParse("0xEB4665750b1382DF4AeBF49E04B429AAAc4d9929", out Address signer));
        int count = 0;
        foreach (string line in File.ReadLines(RepositoryRoot.Combine("tests", "Vectors", "devnet", "gossip.jsonl")))
        {
            using JsonDocument json = JsonDocument.Parse(line);
            byte[] data = Convert.FromHexString(json.RootElement.GetProperty("data").GetString()!);
            string topic = json.RootElement.GetProperty("topic").GetString()!;
            PayloadVersion version = BlockTopic.Versions.Single(v => BlockTopic.Name(DevnetChain.Spec.ChainId, v) == topic);

            // These messages were recorded in an earlier run than the other files, so only each topic's hardfork is known.
            Fork fork = version switch
            {
                PayloadVersion.V1 =>
                    Fork.Regolith,
                PayloadVersion.V2 => Fork.Delta,
                PayloadVersion.V3 => Fork.Granite,
                _ => Fork.Karst,
            };
            ChainSpec chain = new(
                DevnetChain.Spec.ChainId, new BlockId(0, default), 1_797_608_000, default, ForkSchedule.FromGenesis(
                    fork), new BlockTime(0, 2_000));
            GossipedBlockReader reader = new(chain);
            Assert.Equal(GossipRule.WrongSigner, reader.Read(data, version, Signers, 0, out _, out Address found));
            Assert.Equal(signer, found);
            // Each message was created within a minute of this time.
            long now = version == PayloadVersion.V4 ? 1_797_609_000 : 1_797_608_990;
            Assert.Equal(GossipRule.None, reader.Read(data, version, new BlockSigners(signer), now, out L2BlockRef block, out _));
            Assert.Equal(version.ToWire(), BitConverter.ToUInt32(reader.ToWire(), 1));
            Assert.NotNull(block.L1Origin);
            count++;
        }

        Assert.Equal(12, count);
    }

    [Fact]
    public void Message_is_valid_from_five_seconds_early_to_one_minute_late()
    {
        byte[] message = Sequencer.ToMessage(Block);
        Assert.Equal(GossipRule.None, Validate(message, Now + 60));
        Assert.Equal(GossipRule.TooOld, Validate(message, Now + 61));
        Assert.Equal(GossipRule.None, Validate(message, Now - 5));
        Assert.Equal(GossipRule.TooEarly, Validate(message, Now - 6));
    }

    [Fact]
    public void Each_kind_of_invalid_message_is_reported_with_its_gossip_rule()
    {
        byte[] ssz = Block.Ssz, signature = Sequencer.Sign(ssz);
        Assert.Equal(GossipRule.BadLength, Validate([], Now));
        Assert.Equal(GossipRule.BadLength, Validate([0xff, 0xff, 0xff, 0xff, 0xff, 0x7f], Now));
        Assert.Equal(GossipRule.TooLarge, Validate(Compress(new byte[PayloadByNumber.SizeMax + 1]), Now));
        Assert.Equal(GossipRule.TooShort, Validate(Compress(new byte[BlockSignature.Size]), Now));
        byte[] cut = Sequencer.ToMessage(Block);
        Assert.Equal(GossipRule.BadSnappy, Validate(cut[..^3], Now));
        Assert.Equal(
            GossipRule.NoSigner, new GossipedBlockReader(Chain.Spec).Read(
                Sequencer.ToMessage(Block), Block.Facts.Version, default, Now, out _, out _));
        using SampleSequencer otherSigner = new(SampleChainOptions.DefaultChainId, seed: 2), elsewhere = new(10);
        Assert.Equal(GossipRule.WrongSigner, Validate(otherSigner.ToMessage(Block), Now));
        Assert.Equal(GossipRule.WrongSigner, Validate(elsewhere.ToMessage(Block), Now));
        Assert.Equal(GossipRule.BadPayload, Validate(Sign(ssz[..200]), Now));

        byte[] forged = [.. ssz];
        forged[32 + 60] ^= 1;   // the state root
        Assert.Equal(GossipRule.WrongHash, Validate(Sign(forged), Now));
        Assert.Equal(GossipRule.None, Validate(SampleSequencer.Pack(signature, ssz), Now));
    }

    /// <summary>Jovian may be active on the chain but missing from our configuration.</summary>
    [Theory]
    [InlineData(null, GossipRule.OtherLayout)]
    [InlineData(long.MaxValue, GossipRule.BlobGas)]
    [InlineData(0L, GossipRule.None)]
    public void Blob_gas_is_a_layout_mismatch_if_Jovian_is_unset_invalid_before_Jovian_and_valid_after(
        long? jovian, GossipRule expected)
    {
        SampleChain sample = new(new SampleChainOptions { Profile = SampleProfile.Small, Fork = Fork.Jovian });
        ulong?[] times = [0, 0, 0, 0, 0, 0, 0, 0, 0, (ulong?)jovian];
        Assert.True(ForkSchedule.TryCreate(times, out ForkSchedule? forks, out string? error), error);
        SampleBlock block = sample.Blocks(3).Last();
        ChainSpec chain = new(
            sample.Spec.ChainId, sample.Spec.Genesis, sample.Spec.GenesisTime, default, forks, new BlockTime(0, 2_000));
        byte[] message = Sequencer.ToMessage(block);
        Assert.Equal(
            expected, new GossipedBlockReader(chain).Read(
                message, PayloadVersion.V4, Signers, (long)block.Facts.Timestamp, out _, out _));
    }

    [Fact]
    public void Previous_signer_is_accepted_while_it_is_listed()
    {
        using SampleSequencer next = new(SampleChainOptions.DefaultChainId, seed: 2);
        GossipedBlockReader reader = new(Chain.Spec);
        byte[] message = Sequencer.ToMessage(Block);
        Assert.Equal(
            GossipRule.None, reader.Read(
                message, Block.Facts.Version, new BlockSigners(next.Address, Sequencer.Address), Now, out _, out _));
        Assert.Equal(
            GossipRule.WrongSigner, reader.Read(message, Block.Facts.Version, new BlockSigners(next.Address), Now, out _, out _));
    }

    [Fact]
    public void Every_truncation_of_a_message_is_rejected()
    {
        byte[] message = Sequencer.ToMessage(Block);
        for (int length = 0; length < message.Length; length++)
            Assert.NotEqual(GossipRule.None, Validate(message[..length], Now));
    }

    [Fact]
    public void Message_id_covers_topic_and_decompressed_content()
    {
        GossipedBlockReader reader = new(Chain.Spec);
        byte[] IdOf(string topic, byte[] data)
        {
            byte[] id = new byte[GossipedBlockReader.IdSize];
            reader.WriteId(topic, data, id);
            return id;
        }

        byte[] content = [1, 2, 3], packed = Compress(content), literal = [3, 2 << 2, 1, 2, 3];
        Assert.Equal(packed, literal);

        // SHA-256(01 00 00 00 || length of the topic, 8 bytes little-endian || topic || content)
        byte[] expected = System.Security.Cryptography.SHA256.HashData(
            [1, 0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0, (byte)'a', (byte)'b', 1, 2, 3]);
        Assert.Equal(expected[..GossipedBlockReader.IdSize], IdOf("ab", packed));
        byte[] raw = System.Security.Cryptography.SHA256.HashData([0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, (byte)'a', 0xff, 0xff]);
        Assert.Equal(raw[..GossipedBlockReader.IdSize], IdOf("a", [0xff, 0xff]));
    }

    private static GossipRule Validate(byte[] data, long now) =>
        new GossipedBlockReader(Chain.Spec).Read(data, Block.Facts.Version, Signers, now, out _, out _);

    private static byte[] Sign(byte[] ssz) => SampleSequencer.Pack(Sequencer.Sign(ssz), ssz);

    private static byte[] Compress(byte[] content)
    {
        byte[] target = new byte[SnappyBlock.CompressedSizeMax(content.Length)];
        return target[..SnappyBlock.Compress(content, target)];
    }
}
