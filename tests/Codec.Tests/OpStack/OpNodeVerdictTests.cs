using System.Buffers.Binary;
using System.Numerics;
using System.Security.Cryptography;
using OpSync.Codec.OpStack;
using OpSync.Codec.Snappy;
using OpSync.Codec.Varint;
using OpSync.Demo.Samples;
using Xunit;

namespace OpSync.Codec.Tests.OpStack;

/// <summary>
/// The stateless rules of op-node v1.22.0 (p2p/gossip.go), in its order. Its verdicts were read from its source and libraries.
/// </summary>
public sealed class OpNodeVerdictTests : IDisposable
{
    private const PayloadVersion Layout = PayloadVersion.V4;
    private const int SizeMax = 10 << 20;

    private static readonly BigInteger Order = new(
        Convert.FromHexString("fffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141"),
        isUnsigned: true,
        isBigEndian: true);

    private static readonly SampleChain Chain = new(new SampleChainOptions { Profile = SampleProfile.Small });
    private static readonly SampleBlock Block = Chain.Blocks(3).Last();

    private readonly SampleSequencer _sequencer = new(SampleChainOptions.DefaultChainId);
    private readonly GossipedBlockReader _reader = new(Chain.Spec);

    public enum Verdict
    {
        Accept,
        Reject,
    }

    private byte[] Content => [.. _sequencer.Sign(Block.Ssz), .. Block.Ssz];

    public void Dispose() => _sequencer.Dispose();

    [Theory]
    [InlineData("length of 5 bytes", Verdict.Accept, GossipRule.None)]
    [InlineData("length of 6 bytes", Verdict.Accept, GossipRule.None)]
    [InlineData("length of 10 bytes", Verdict.Accept, GossipRule.None)]
    [InlineData("length of 11 bytes", Verdict.Reject, GossipRule.BadLength)]
    [InlineData("length above 32 bits", Verdict.Reject, GossipRule.BadLength)]
    [InlineData("length above 64 bits", Verdict.Reject, GossipRule.BadLength)]
    [InlineData("10 MiB", Verdict.Accept, GossipRule.None)]
    [InlineData("10 MiB and a byte", Verdict.Reject, GossipRule.TooLarge)]
    [InlineData("65 bytes", Verdict.Reject, GossipRule.TooShort)]
    [InlineData("longest form of every element", Verdict.Accept, GossipRule.None)]
    [InlineData("element after the content", Verdict.Reject, GossipRule.BadSnappy)]
    [InlineData("copy with offset 0", Verdict.Reject, GossipRule.BadSnappy)]
    [InlineData("other form of s", Verdict.Accept, GossipRule.None)]
    [InlineData("recovery ID plus 2", Verdict.Reject, GossipRule.WrongSigner)]
    [InlineData("recovery ID plus 4", Verdict.Accept, GossipRule.None)]
    [InlineData("recovery ID plus 6", Verdict.Reject, GossipRule.WrongSigner)]
    [InlineData("recovery ID plus 8", Verdict.Reject, GossipRule.WrongSigner)]
    [InlineData("recovery ID plus 27", Verdict.Reject, GossipRule.WrongSigner)]
    [InlineData("signature of zeros", Verdict.Reject, GossipRule.WrongSigner)]
    [InlineData("layout of another topic", Verdict.Reject, GossipRule.BadPayload)]
    [InlineData("gap before the extra data", Verdict.Reject, GossipRule.BadPayload)]
    [InlineData("byte after the payload", Verdict.Reject, GossipRule.BadPayload)]
    [InlineData("no transaction", Verdict.Accept, GossipRule.None)]
    [InlineData("transaction that does not decode", Verdict.Accept, GossipRule.None)]
    [InlineData("60 s old", Verdict.Accept, GossipRule.None)]
    [InlineData("61 s old", Verdict.Reject, GossipRule.TooOld)]
    [InlineData("5 s ahead", Verdict.Accept, GossipRule.None)]
    [InlineData("6 s ahead", Verdict.Reject, GossipRule.TooEarly)]
    [InlineData("wrong hash", Verdict.Reject, GossipRule.WrongHash)]
    [InlineData("withdrawal", Verdict.Reject, GossipRule.BadPayload)]
    [InlineData("excess blob gas", Verdict.Reject, GossipRule.BlobGas)]
    public void Message_gets_the_verdict_of_op_node(string message, Verdict ofOpNode, GossipRule expected)
    {
        GossipRule rule = Read(Create(message), Layout);

        Assert.Equal((expected, ofOpNode == Verdict.Reject), (rule, rule.IsRejected()));
    }

    [Theory]
    [InlineData("transaction without bytes", Layout, GossipRule.Unusable)]
    [InlineData("height of genesis", Layout, GossipRule.Unusable)]
    [InlineData("layout of another topic", PayloadVersion.V3, GossipRule.OtherLayout)]
    public void Signed_block_that_op_node_relays_and_no_client_takes_is_ignored(
        string message, PayloadVersion topic, GossipRule expected)
    {
        GossipRule rule = Read(Create(message), topic);

        Assert.Equal((expected, true), (rule, rule.IsIgnored()));
    }

    [Theory]
    [InlineData("length of 6 bytes", true)]
    [InlineData("length of 10 bytes", true)]
    [InlineData("longest form of every element", true)]
    [InlineData("length of 11 bytes", false)]
    [InlineData("length above 32 bits", false)]
    [InlineData("element after the content", false)]
    public void Message_id_is_of_the_content_if_op_node_decompresses_it_and_otherwise_of_the_data(string message, bool isValid)
    {
        byte[] data = Create(message);
        byte[] id = new byte[GossipedBlockReader.IdSize];

        _reader.WriteId("t", data, id);

        byte[] hashed = [(byte)(isValid ? 1 : 0), 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, (byte)'t', .. isValid ? Content : data];
        Assert.Equal(SHA256.HashData(hashed)[..id.Length], id);
    }

    [Fact]
    public void Signature_with_the_flag_for_a_compressed_key_is_kept_as_the_sequencer_made_it()
    {
        Assert.Equal(GossipRule.None, Read(Create("recovery ID plus 4"), Layout));

        Assert.Equal(_sequencer.Sign(Block.Ssz), _reader.Signature.ToArray());
    }

    private GossipRule Read(byte[] data, PayloadVersion topic) =>
        _reader.Read(data, topic, new BlockSigners(_sequencer.Address), (long)Block.Facts.Timestamp, out _, out _);

    private byte[] Create(string message) => message switch
    {
        "length of 5 bytes" => PadLength(5),
        "length of 6 bytes" => PadLength(6),
        "length of 10 bytes" => PadLength(10),
        "length of 11 bytes" => PadLength(11),
        "length above 32 bits" => PadLength(6, last: 1),
        "length above 64 bits" => PadLength(10, last: 2),
        "10 MiB" => Fill(SizeMax),
        "10 MiB and a byte" => Fill(SizeMax + 1),
        "65 bytes" => SampleSequencer.Pack(_sequencer.Sign([]), []),
        "longest form of every element" => EncodeByteByByte(offset: 1),
        "element after the content" => [.. _sequencer.ToMessage(Block), 0, 0],
        "copy with offset 0" => EncodeByteByByte(offset: 0),
        "other form of s" => NegateS(),
        "recovery ID plus 2" => AddToRecoveryId(2),
        "recovery ID plus 4" => AddToRecoveryId(4),
        "recovery ID plus 6" => AddToRecoveryId(6),
        "recovery ID plus 8" => AddToRecoveryId(8),
        "recovery ID plus 27" => AddToRecoveryId(27),
        "signature of zeros" => SampleSequencer.Pack(new byte[BlockSignature.Size], Block.Ssz),
        "layout of another topic" => Sign(Change(static _ => { }, PayloadVersion.V3)),
        "gap before the extra data" => Sign(Increment(PayloadLayout.ExtraDataOffset)),
        "byte after the payload" => Sign([.. Block.Ssz, 0]),
        "no transaction" => Sign(Change(static p => p.Transactions.Clear())),
        "transaction that does not decode" => Sign(Change(static p => p.Transactions[0] = new byte[] { 0x7e, 0xff })),
        "transaction without bytes" => AddEmptyTransaction(),
        "height of genesis" => Sign(Change(static p => p.BlockNumber = Chain.Spec.Genesis.Number)),
        "60 s old" => Sign(Change(static p => p.Timestamp -= 60)),
        "61 s old" => Sign(Change(static p => p.Timestamp -= 61)),
        "5 s ahead" => Sign(Change(static p => p.Timestamp += 5)),
        "6 s ahead" => Sign(Change(static p => p.Timestamp += 6)),
        "wrong hash" => Sign(Increment(PayloadLayout.StateRoot)),
        "withdrawal" => Sign([.. Block.Ssz, .. new byte[44]]),
        "excess blob gas" => Sign(Change(static p => p.ExcessBlobGas = 1)),
        _ => throw new ArgumentOutOfRangeException(nameof(message)),
    };

    private byte[] Sign(byte[] ssz) => SampleSequencer.Pack(_sequencer.Sign(ssz), ssz);

    private byte[] PadLength(int size, byte last = 0)
    {
        byte[] message = _sequencer.ToMessage(Block);
        Assert.Equal(SnappyFault.None, SnappyBlock.TryReadLength(message, out _, out int headerSize));
        message[headerSize - 1] |= 0x80;
        IEnumerable<byte> padding = Enumerable.Repeat((byte)0x80, size - headerSize - 1);
        return [.. message.AsSpan(0, headerSize), .. padding, last, .. message.AsSpan(headerSize)];
    }

    /// <summary>Returns a valid block whose message has this size before compression.</summary>
    private byte[] Fill(int size)
    {
        byte[] transaction = new byte[size - Content.Length - PayloadLayout.OffsetSize];
        return Sign(Change(p => p.Transactions.Add(transaction)));
    }

    /// <summary>Writes each byte as a literal with a 4-byte length, or a repeated one as a copy with such an offset.</summary>
    private byte[] EncodeByteByByte(byte offset)
    {
        byte[] content = Content;
        byte[] length = new byte[Uvarint.Size((ulong)content.Length)];
        Uvarint.Write((ulong)content.Length, length, out _);
        List<byte> message = [.. length];
        for (int i = 0; i < content.Length; i++)
        {
            byte[] element = i > 0 && content[i] == content[i - 1] ? [3, offset, 0, 0, 0] : [63 << 2, 0, 0, 0, 0, content[i]];
            message.AddRange(element);
        }

        return [.. message];
    }

    private byte[] NegateS()
    {
        byte[] signature = _sequencer.Sign(Block.Ssz);
        Span<byte> s = signature.AsSpan(32, 32);
        BigInteger negated = Order - new BigInteger(s, isUnsigned: true, isBigEndian: true);
        Assert.True(negated.TryWriteBytes(s, out _, isUnsigned: true, isBigEndian: true));
        signature[^1] ^= 1;
        return SampleSequencer.Pack(signature, Block.Ssz);
    }

    private byte[] AddToRecoveryId(byte amount)
    {
        byte[] signature = _sequencer.Sign(Block.Ssz);
        signature[^1] += amount;
        return SampleSequencer.Pack(signature, Block.Ssz);
    }

    /// <summary>op-node decodes such a transaction, and has no rule against it.</summary>
    private byte[] AddEmptyTransaction()
    {
        ExecutionPayload payload = Decode();
        payload.Transactions.Add(ReadOnlyMemory<byte>.Empty);
        return Sign(payload.ToSsz(Layout));
    }

    /// <summary>Returns the changed block with its new hash.</summary>
    private static byte[] Change(Action<ExecutionPayload> change, PayloadVersion layout = Layout)
    {
        ExecutionPayload payload = Decode();
        change(payload);
        payload.BlockHash = payload.ComputeBlockHash(layout);
        return payload.ToSsz(layout);
    }

    private static byte[] Increment(int field)
    {
        byte[] ssz = [.. Block.Ssz];
        Span<byte> word = ssz.AsSpan(PayloadLayout.EnvelopeSize + field);
        BinaryPrimitives.WriteUInt32LittleEndian(word, BinaryPrimitives.ReadUInt32LittleEndian(word) + 1);
        return ssz;
    }

    private static ExecutionPayload Decode()
    {
        Assert.Equal(PayloadFault.None, ExecutionPayloadView.Read(Block.Ssz, Layout, out ExecutionPayloadView view));
        return ExecutionPayload.From(view);
    }
}
