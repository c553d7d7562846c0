using System.Text;
using OpSync.Fuzz.Kit;
using OpSync.Fuzz.Reference;
using OpSync.Libp2p.Protocols.Gossipsub;
using OpSync.TestKit;

namespace OpSync.Fuzz.Targets;

/// <summary>The body of a gossipsub frame.</summary>
internal sealed class GossipRpcTarget : FuzzTarget
{
    private static readonly string[] Names = ["/optimism/10/3/blocks", "/t", "/ü", new string('t', 129)];
    private static readonly byte[][] Topics = [.. Names.Select(Encoding.UTF8.GetBytes)];

    public override string Name => "gossip-rpc";

    public override IReadOnlyList<byte[]> Dictionary => Topics;

    public override byte[] Generate(Random random)
    {
        List<byte[]> parts = [];
        for (int i = random.Next(4); i > 0; i--)
            parts.Add(Proto.Bytes(1, Shuffled(random, Flag(1, random.Next(2)), Topic(random, 2))));
        for (int i = random.Next(4); i > 0; i--) parts.Add(Proto.Bytes(2, Message(random)));
        for (int i = random.Next(3); i > 0; i--) parts.Add(Proto.Bytes(3, Control(random)));
        if (random.Next(4) == 0) parts.Add(Proto.Unknown(random));
        return Shuffled(random, [.. parts]);
    }

    public override void Describe(ReadOnlySpan<byte> input, Structure structure) =>
        Proto.Describe(input, 0, input.Length, structure);

    public override Verdict Run(byte[] input)
    {
        AllocationBound bound = AllocationBound.Start();
        GossipRpcVerdict verdict = GossipRpcReader.Read(input, out GossipRpc rpc);
        bound.End(16 * 1024 + 64 * input.Length);

        SlowGossipRpc expected = new(input);
        bool isRight = verdict switch
        {
            GossipRpcVerdict.Ok => !expected.IsMalformed && !expected.IsTooMuch,
            GossipRpcVerdict.Malformed => expected.IsMalformed,
            _ => expected.IsTooMuch || expected.IsMalformed,   // nothing after the first error is parsed
        };
        FuzzFailure.Unless(isRight, "verdict:", $"{verdict}, malformed {expected.IsMalformed}, too much {expected.IsTooMuch}");
        if (verdict != GossipRpcVerdict.Ok) return Verdict.Of(false, (int)verdict, input.Length / 16);

        Compare("subscription", rpc.Subscriptions.Select(s => $"{s.Topic} {s.IsOn}"));
        Compare("message", rpc.Messages.Select(
            m => $"{m.Topic} {Convert.ToHexString(input, m.DataStart, m.DataSize)} {m.IsSigned}"));
        Compare("have", rpc.IHaves.Select(h => $"{h.Topic} {string.Join(' ', h.Ids)}"));
        Compare("want", rpc.IWants.Select(id => id.ToString()));
        Compare("graft", rpc.Grafts);
        Compare("prune", rpc.Prunes.Select(p => $"{p.Topic} {p.Backoff.TotalSeconds}"));
        Compare("unwanted", rpc.IDontWants.Select(id => id.ToString()));
        return Verdict.Of(true, 8 + rpc.Messages.Count, rpc.IHaves.Count + rpc.IWants.Count + rpc.Subscriptions.Count);

        void Compare(string kind, IEnumerable<string> lines) => FuzzFailure.UnlessEqual(
            string.Join('\n', expected.Lines.GetValueOrDefault(kind, [])), string.Join('\n', lines), $"{kind}:");
    }

    private static byte[] Message(Random random)
    {
        byte[] data = Proto.Bytes(2, random.NextBytes(random.Next(40))), topic = Topic(random, 4);
        return random.Next(3) switch
        {
            0 => Shuffled(random, data, topic, Proto.Bytes(random.Next(1, 7), random.NextBytes(8))),
            1 => Shuffled(random, data, topic, Proto.Unknown(random)),
            _ => [.. data, .. topic],
        };
    }

    private static byte[] Control(Random random)
    {
        List<byte[]> items = [];
        for (int i = random.Next(5); i > 0; i--)
        {
            int kind = random.Next(1, 6);
            List<byte[]> item = kind is 1 or 3 or 4 ? [Topic(random, 1)] : [];
            if (kind == 4) item.AddRange([Flag(3, random.Next(5_000)), Proto.Bytes(2, Proto.Bytes(1, random.NextBytes(10)))]);
            for (int n = kind is 3 or 4 ? 0 : random.Next(5); n > 0; n--)
                item.Add(Proto.Bytes(kind == 1 ? 2 : 1, random.NextBytes(random.Next(23))));
            items.Add(Proto.Bytes(kind, Shuffled(random, [.. item])));
        }

        return Shuffled(random, [.. items]);
    }

    private static byte[] Topic(Random random, int field) => Proto.Bytes(field, Topics[random.Next(Topics.Length)]);

    private static byte[] Flag(int field, int value) => [.. Proto.Number((ulong)field << 3), .. Proto.Number((ulong)value)];

    private static byte[] Shuffled(Random random, params byte[][] parts)
    {
        random.Shuffle(parts);
        return [.. parts.SelectMany(p => p)];
    }
}
