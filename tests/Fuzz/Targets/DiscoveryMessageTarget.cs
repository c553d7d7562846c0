using System.Net;
using OpSync.Codec.Rlp;
using OpSync.Devp2p.Discovery.Wire;
using OpSync.Fuzz.Kit;
using OpSync.TestKit;
using OpSync.TestKit.Reference;

namespace OpSync.Fuzz.Targets;

/// <summary>A decrypted message of discv5.</summary>
internal sealed class DiscoveryMessageTarget : FuzzTarget
{
    public override string Name => "discovery-message";

    public override int SizeMax => Packet.SizeMax;

    public override byte[] Generate(Random random)
    {
        RequestId id = random.Next(4) > 0 ? new((ulong)random.NextInt64(), 8) : default;
        UdpAddress address = new((UInt128)0xffff << 32 | (uint)random.Next(), 30303);
        return random.Next(5) switch
        {
            0 => MessageWriter.Ping(id, (ulong)random.Next(1_000)),
            1 => MessageWriter.Pong(id, (ulong)random.NextInt64(), address),
            2 => MessageWriter.FindNode(id, [random.Next(258), random.Next(258), random.Next(258)]),
            3 => MessageWriter.Nodes(id, random.Next(7), SlowRlp.Encode((object[])[random.NextBytes(200)])),
            _ => MessageWriter.TalkResponse(id),
        };
    }

    public override void Describe(ReadOnlySpan<byte> input, Structure structure) => RlpTarget.DescribeItems(input, structure);

    public override Verdict Run(byte[] input)
    {
        AllocationBound bound = AllocationBound.Start();
        bool isRead = MessageReader.TryRead(input, out MessageReader message);
        MessageReader asPong = message, asFindNode = message, asNodes = message;
        Span<int> distances = stackalloc int[NodeDistance.BitsMax + 1];
        bool hasSeq = asPong.TryReadSeq(out ulong seq), hasAddress = hasSeq && asPong.TryReadAddress(out _);
        bool hasDistances = asFindNode.TryReadDistances(distances, out int count);
        bool hasNodes = asNodes.TryReadNodes(out ulong total, out RlpReader records);
        bound.End(1_024);

        if (input.Length == 0 || SlowRlp.Decode(input[1..]) is not { } tree) return Verdict.Of(isRead, isRead ? 1 : 0);
        List<object>? items = tree as List<object>;
        if (items?.FirstOrDefault() is not byte[] { Length: <= RequestId.LengthMax }) items = null;
        FuzzFailure.UnlessEqual(items is not null, isRead, "slow reader and reader disagree:");
        if (items is null) return Verdict.Of(false, 2);
        FuzzFailure.UnlessEqual(((byte[])items[0]).Length, message.Id.Length, "length of the request id:");
        object answer = SlowRlp.Decode(MessageWriter.TalkResponse(message.Id)[1..])!;
        FuzzFailure.UnlessSame((byte[])items[0], (byte[])((List<object>)answer)[0], "request id as we repeat it:");

        FuzzFailure.UnlessEqual(Number(items, 1), hasSeq ? seq : null, "seq:");
        bool isIp = items.ElementAtOrDefault(2) is byte[] { Length: 4 or 16 };
        FuzzFailure.UnlessEqual(hasSeq && isIp && Number(items, 3) <= IPEndPoint.MaxPort, hasAddress, "address:");
        if (hasDistances)
        {
            IEnumerable<ulong?> expected = ((List<object>)items[1]).Select(static item => Number([item], 0));
            FuzzFailure.UnlessEqual(
                string.Join(' ', expected.Where(static d => d <= NodeDistance.BitsMax).Distinct()),
                string.Join(' ', distances[..count].ToArray()), "distances:");
        }

        FuzzFailure.UnlessEqual(hasSeq && items.ElementAtOrDefault(2) is List<object>, hasNodes, "nodes:");
        if (hasNodes) FuzzFailure.UnlessEqual((seq, items[2] is List<object> { Count: 0 }), (total, records.IsEnd), "nodes:");
        return Verdict.Of(true, 4 + (hasSeq ? 1 : 0) + (hasAddress ? 2 : 0) + (hasDistances ? 4 : 0) + (hasNodes ? 8 : 0), count);
    }

    private static ulong? Number(List<object> items, int index) => SlowRlp.ToUInt64(items.ElementAtOrDefault(index));
}
