using System.Buffers.Binary;
using System.Numerics;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Demo.Samples;
using OpSync.Fuzz.Kit;
using OpSync.Fuzz.Reference;

namespace OpSync.Fuzz.Targets;

/// <summary>
/// The data of a gossip message with a signed block. Input: one byte selecting the topic and accepted signers, 4 bytes for our
/// clock, then the data.
/// </summary>
internal sealed class GossipedBlockTarget : FuzzTarget
{
    private const int Head = 5;
    private const int UnpackedMax = 1 << 20;

    private readonly GossipedBlockReader _reader = new(SlowResponse.Chain, bufferSize: PayloadByNumber.SizeMax);
    private readonly SampleSequencer _former = new(SlowResponse.Chain.ChainId, seed: 1);
    private readonly SampleSequencer _signer = new(SlowResponse.Chain.ChainId, seed: 2);

    public override string Name => "gossiped-block";

    public override int SizeMax => 32_768;

    /// <summary>The reference signature arithmetic takes a millisecond.</summary>
    public override int Cost => 2;

    public override int VerdictsMin => 14;

    public override byte[] Generate(Random random)
    {
        ulong number = (ulong)random.Next(1, 400), timestamp = SlowResponse.TimestampOf(number);
        int version = SlowResponse.VersionAt(timestamp);
        byte[] ssz = Payloads.Next(random, (PayloadVersion)version, number, timestamp, payload =>
        {
            if (number < SlowResponse.Jovian) payload.BlobGasUsed = 0;
        });
        bool isFormer = random.Next(2) == 0;
        uint now = (uint)timestamp + (uint)random.Next(-5, 61);
        byte[] head = [(byte)(version - 1 | (isFormer ? 0 : 4)), .. BitConverter.GetBytes(now)];
        return [.. head, .. SampleSequencer.Pack((isFormer ? _former : _signer).Sign(ssz), ssz)];
    }

    public override void Describe(ReadOnlySpan<byte> input, Structure structure)
    {
        if (input.Length < Head) return;
        structure.Number(0, 1, NumberForm.LittleEndian);
        structure.Number(1, 4, NumberForm.LittleEndian);
        structure.Number(Head, Math.Min(input.Length - Head, 2), NumberForm.Varint);
        structure.Cut(Head);
        structure.Cut(input.Length);
    }

    /// <summary>
    /// Mutates the signature or the block and recompresses. A mutated block is usually re-signed, and gets a recomputed hash half
    /// of the time.
    /// </summary>
    public override byte[]? MutateDeeply(Random random, byte[] input)
    {
        if (input.Length < Head || SlowSnappy.Block(input.AsSpan(Head), UnpackedMax) is not { } content) return null;
        if (content.Length <= BlockSignature.Size) return null;
        if (random.Next(8) == 0) return PadLength(random, input);
        byte[] signature = content[..BlockSignature.Size], ssz = content[BlockSignature.Size..];
        if (random.Next(4) == 0) ChangeSignature(random, signature);
        else signature = ChangeBlock(random, 1 + (input[0] & 3), ref ssz) ?? signature;
        return [.. input.AsSpan(0, Head), .. SampleSequencer.Pack(signature, ssz)];
    }

    public override Verdict Run(byte[] input)
    {
        if (input.Length < Head) return default;
        int version = 1 + (input[0] & 3);
        long now = BinaryPrimitives.ReadUInt32LittleEndian(input.AsSpan(1));
        BlockSigners signers = (input[0] >> 2 & 3) switch
        {
            0 => new BlockSigners(_former.Address),
            1 => new BlockSigners(_signer.Address, _former.Address),
            2 => new BlockSigners(_signer.Address),
            _ => default,
        };
        byte[] data = input[Head..];

        AllocationBound bound = AllocationBound.Start();
        GossipRule rule = _reader.Read(data, (PayloadVersion)version, signers, now, out L2BlockRef block, out Address signer);
        bound.End(64 * 1024);
        FuzzFailure.Unless(Enum.IsDefined(rule), "unknown verdict:", $"{rule}");

        Address?[] known = [signers.Current, signers.Previous];
        SlowGossipedBlock expected = SlowGossipedBlock.Read(
            data, version, [.. known.OfType<Address>().Select(static a => a.Bytes.ToArray())], now);
        FuzzFailure.UnlessEqual(
            expected.Rule, rule.ProvesMisbehavior() ? GossipRule.BadSnappy : rule, "slow reader and reader disagree:");
        FuzzFailure.UnlessSame(expected.Signer ?? new byte[Address.Size], signer.Bytes, "signer:");
        if (rule == GossipRule.None) CheckBlock(expected.Payload!, expected.Ssz!, block);
        else FuzzFailure.UnlessEqual(default, block, "a block after a fault:");

        string topic = BlockTopic.Name(SlowResponse.Chain.ChainId, (PayloadVersion)version);
        byte[] id = new byte[GossipedBlockReader.IdSize];
        _reader.WriteId(topic, data, id);
        FuzzFailure.UnlessSame(SlowGossipedBlock.IdOf(topic, data), id, "id:");
        return Verdict.Of(rule == GossipRule.None, (int)rule << 2 | version - 1, data.Length / 256);
    }

    private void CheckBlock(SlowPayload payload, byte[] ssz, L2BlockRef block)
    {
        FuzzFailure.UnlessEqual((payload.Number, payload.Timestamp), (block.Id.Number, block.Timestamp), "number and time:");
        FuzzFailure.UnlessSame(payload.StatedHash, block.Id.Hash.Bytes, "hash:");
        FuzzFailure.UnlessSame(payload.ParentHash, block.ParentHash.Bytes, "parent:");

        // The stored and served form is a payload_by_number response with the same block.
        byte[] wire = _reader.ToWire();
        FuzzFailure.UnlessSame([0, payload.Version >= 3 ? (byte)1 : (byte)0, 0, 0, 0], wire.AsSpan(0, 5), "kept head:");
        FuzzFailure.UnlessSame(ssz, SlowSnappy.Stream(wire.AsSpan(5), PayloadByNumber.SizeMax)?.Content ?? [], "kept bytes:");
    }

    /// <summary>Lengthens Snappy's length by 1 to 10 bytes. The last one may exceed its range.</summary>
    private static byte[] PadLength(Random random, byte[] input)
    {
        int last = Array.FindIndex(input, Head, static b => b < 0x80);
        IEnumerable<byte> padding = Enumerable.Repeat((byte)0x80, random.Next(10));
        byte end = (byte)(random.Next(4) == 0 ? random.Next(3) : 0);
        return [.. input.AsSpan(0, last), (byte)(input[last] | 0x80), .. padding, end, .. input.AsSpan(last + 1)];
    }

    private static void ChangeSignature(Random random, byte[] signature)
    {
        Span<byte> s = signature.AsSpan(32, 32);
        BigInteger other = SlowSecp256k1.Order - SlowSecp256k1.Number(s);
        switch (random.Next(4))
        {
            case 0 when other.Sign > 0:   // the other form of the same signature
                SlowSecp256k1.Bytes(other).CopyTo(s);
                signature[^1] ^= 1;
                break;
            case 1:
                signature[^1] += (byte)(random.Next(2) == 0 ? 27 : random.Next(2, 9));
                break;
            case 2:
                s.Fill((byte)(random.Next(2) * 255));
                break;
            default:
                signature[random.Next(signature.Length)] ^= (byte)random.Next(256);
                break;
        }
    }

    private byte[]? ChangeBlock(Random random, int version, ref byte[] ssz)
    {
        int payload = version >= 3 ? 32 : 0;
        Structure structure = new();
        Payloads.Describe(ssz, 0, version, structure);
        if (random.Next(2) == 0 && structure.Numbers.Count > 0)
        {
            NumberField field = structure.Numbers[random.Next(structure.Numbers.Count)];
            ssz[field.At + random.Next(field.Size)] += (byte)random.Next(-4, 5);
        }
        else if (random.Next(4) == 0 && version >= 3 && ssz.Length > payload + 528)
        {
            ssz[payload + 512 + (8 * random.Next(2))]++;   // blob gas used, or the excess
        }
        else
        {
            ssz[random.Next(ssz.Length)] ^= (byte)random.Next(256);
        }

        if (random.Next(2) == 0 && SlowPayload.Decode(ssz, version) is { } changed)
            changed.BlockHash().CopyTo(ssz.AsSpan(payload + 472));
        return random.Next(8) == 0 ? null : _signer.Sign(ssz);
    }
}
