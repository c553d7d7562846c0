using System.Buffers.Binary;
using OpSync.Codec.OpStack;
using OpSync.Fuzz.Kit;
using OpSync.Fuzz.Reference;

namespace OpSync.Fuzz.Targets;

/// <summary>A peer's response to payload_by_number. Input: 8 bytes for the requested number, then the response.</summary>
internal sealed class ResponseTarget : FuzzTarget
{
    private const int NumberSize = 8;
    private const int Head = NumberSize + PayloadByNumber.ResponseHeaderSize;

    private readonly PayloadResponseReader _reader = new(SlowResponse.Chain, bufferSize: PayloadByNumber.SizeMax);

    public override string Name => "response";

    public override int SizeMax => 32_768;

    public override int VerdictsMin => 14;

    public override byte[] Generate(Random random)
    {
        ulong number = (ulong)random.Next(400);
        return [.. BitConverter.GetBytes(number), .. Respond(random, number)];
    }

    /// <summary>A valid response for a number.</summary>
    public static byte[] Respond(Random random, ulong number)
    {
        ulong timestamp = SlowResponse.TimestampOf(number);
        PayloadVersion version = (PayloadVersion)SlowResponse.VersionAt(timestamp);
        return Frame(random, Payloads.Next(random, version, number, timestamp), version);
    }

    public override void Describe(ReadOnlySpan<byte> input, Structure structure)
    {
        if (input.Length < Head) return;
        structure.Number(0, NumberSize, NumberForm.LittleEndian);
        structure.Number(NumberSize, 1, NumberForm.LittleEndian);
        structure.Number(NumberSize + 1, 4, NumberForm.LittleEndian);
        SnappyFramingTarget.DescribeFrom(input, Head, structure);
    }

    /// <summary>
    /// Mutates the payload and recompresses it, recomputing its hash half of the time, so that mutations reach the checks after
    /// the checksum and the hash.
    /// </summary>
    public override byte[]? MutateDeeply(Random random, byte[] input)
    {
        if (input.Length < Head || SlowSnappy.Stream(input.AsSpan(Head), 1 << 20) is not { } stream) return null;
        ulong number = BinaryPrimitives.ReadUInt64LittleEndian(input);
        int version = SlowResponse.VersionAt(SlowResponse.TimestampOf(number));
        byte[] ssz = [.. stream.Content];
        Structure structure = new();
        Payloads.Describe(ssz, 0, version, structure);
        if (ssz.Length == 0) return null;
        if (random.Next(2) == 0 && structure.Numbers.Count > 0)
        {
            NumberField field = structure.Numbers[random.Next(structure.Numbers.Count)];
            ssz[field.At + random.Next(field.Size)] += (byte)random.Next(-4, 5);
        }
        else if (random.Next(4) == 0 && structure.Cuts.Count > 1)
        {
            ssz = ssz[..structure.Cuts[random.Next(structure.Cuts.Count)]];
        }
        else
        {
            ssz[random.Next(ssz.Length)] ^= (byte)random.Next(256);
        }

        if (random.Next(2) == 0 && SlowPayload.Decode(ssz, version) is { } payload)
            payload.BlockHash().CopyTo(ssz.AsSpan((version >= 3 ? 32 : 0) + 472));
        byte[] wire = Frame(random, ssz, (PayloadVersion)version);
        if (random.Next(8) == 0) BinaryPrimitives.WriteUInt32LittleEndian(wire.AsSpan(1), (uint)random.Next(4));
        return [.. input.AsSpan(0, NumberSize), .. wire];
    }

    public override Verdict Run(byte[] input)
    {
        if (input.Length < NumberSize) return default;
        ulong number = BinaryPrimitives.ReadUInt64LittleEndian(input);
        byte[] response = input[NumberSize..];
        AllocationBound bound = AllocationBound.Start();
        PayloadFault fault = _reader.Read(response, number, out BlockInfo facts);
        bound.End(64 * 1024);
        FuzzFailure.Unless(Enum.IsDefined(fault), "unknown verdict:", $"{fault}");

        var expected = SlowResponse.Decode(response, number);
        FuzzFailure.UnlessEqual(expected is not null, fault == PayloadFault.None, "slow decoder and decoder disagree:");
        if (expected is not { } e)
        {
            FuzzFailure.UnlessEqual(0, _reader.Ssz.Length, "content after a fault:");
            return Verdict.Of(false, (int)fault, response.Length / 64);
        }

        FuzzFailure.UnlessSame(e.Ssz, _reader.Ssz, "content:");
        FuzzFailure.UnlessSame(e.Hash, facts.Hash.Bytes, "hash:");
        FuzzFailure.UnlessSame(e.Payload.ParentHash, facts.ParentHash.Bytes, "parent:");
        FuzzFailure.UnlessEqual(
            new BlockInfo(
                number, facts.Hash, facts.ParentHash, e.Payload.Timestamp,
                (PayloadVersion)e.Payload.Version, e.Ssz.Length, e.Payload.Transactions.Count),
            facts, "facts:");

        // The stored and served form has the same content in our own encoding.
        byte[] wire = _reader.ToWire(response);
        FuzzFailure.Unless(wire.Length <= PayloadResponse.EncodedSizeMax(e.Ssz.Length), "kept bytes are too large");
        FuzzFailure.UnlessSame(e.Ssz, SlowResponse.Decode(wire, number)?.Ssz ?? [], "kept bytes:");
        FuzzFailure.UnlessEqual(false, SlowSnappy.Stream(wire.AsSpan(5), 1 << 24)?.HasOptional ?? true, "kept optional chunks:");
        return Verdict.Of(true, (int)fault, response.Length / 64);
    }

    /// <summary>Builds a success response with the payload in one or two chunks.</summary>
    public static byte[] Frame(Random random, byte[] ssz, PayloadVersion version)
    {
        List<byte> stream = [0, .. BitConverter.GetBytes(version.ToWire()), 0xff, 6, 0, 0, 0x73, 0x4e, 0x61, 0x50, 0x70, 0x59];
        int split = random.Next(4) == 0 ? random.Next(ssz.Length) : ssz.Length;
        SnappyFramingTarget.AddContent(stream, ssz[..split], isRaw: random.Next(2) == 0);
        if (split < ssz.Length) SnappyFramingTarget.AddContent(stream, ssz[split..], isRaw: random.Next(2) == 0);
        return [.. stream];
    }
}
