using System.Text;
using OpSync.Devp2p.Rlpx;
using OpSync.Fuzz.Kit;
using OpSync.TestKit;
using OpSync.TestKit.Reference;

namespace OpSync.Fuzz.Targets;

/// <summary>The first message in the frames of RLPx.</summary>
internal sealed class RlpxHelloTarget : FuzzTarget
{
    public override string Name => "rlpx-hello";

    public override int SizeMax => HelloMessage.SizeMax + 64;

    public override byte[] Generate(Random random)
    {
        object[] capabilities =
        [
            .. Enumerable.Range(0, random.Next(5)).Select(_ => (object[])
            [
                random.Next(3) > 0 ? "eth"u8.ToArray() : random.NextBytes(random.Next(10)), RlpTarget.AnyNumber(random),
            ]),
        ];
        return SlowRlp.Encode((object[])
        [
            SlowRlp.Number(5), random.NextBytes(random.Next(200)), capabilities, RlpTarget.AnyNumber(random),
            random.NextBytes(64),
        ]);
    }

    public override void Describe(ReadOnlySpan<byte> input, Structure structure) => RlpTarget.DescribeItems(input, structure);

    public override byte[]? MutateDeeply(Random random, byte[] input) => RlpTarget.ChangeItem(random, input);

    public override Verdict Run(byte[] input)
    {
        AllocationBound bound = AllocationBound.Start();
        HelloMessage.TryRead(input, out HelloMessage? hello);
        bound.End(2_048 + (32 * input.Length));

        // Additional items, here and in each capability, are ignored (EIP-8).
        List<byte[]> items = SlowRlp.FirstItems(input);
        object?[] fields = [.. items.Take(5).Select(SlowRlp.Decode)];
        List<Capability>? capabilities = items.Count < 5 ? null : Capabilities(items[2]);
        bool isHello = input.Length <= HelloMessage.SizeMax && capabilities is not null
            && fields is [var version, byte[], _, var port, byte[] { Length: 64 }]
            && SlowRlp.ToUInt64(version) is not null && SlowRlp.ToUInt64(port) is not null;
        FuzzFailure.UnlessEqual(isHello, hello is not null, "slow reader and reader disagree:");
        if (hello is null) return Verdict.Of(false, 0, items.Count);

        FuzzFailure.UnlessEqual(SlowRlp.ToUInt64(fields[0]), hello.Version, "version:");
        FuzzFailure.UnlessEqual(SlowRlp.ToUInt64(fields[3]), hello.ListenPort, "port:");
        FuzzFailure.UnlessSame((byte[])fields[4]!, hello.Key.Span, "key:");
        FuzzFailure.Unless(capabilities!.SequenceEqual(hello.Capabilities), "capabilities differ");
        FuzzFailure.Unless(hello.ClientName.Length <= 128 && !hello.ClientName.Any(char.IsControl), "name is not plain");
        return Verdict.Of(true, 1, hello.Capabilities.Count);
    }

    /// <summary>Returns the capabilities that can exist, or null if any is malformed.</summary>
    private static List<Capability>? Capabilities(byte[] list)
    {
        if (SlowRlp.Split(list) is not { } pairs) return null;
        List<Capability> all = [];
        foreach (byte[] pair in pairs)
        {
            if (SlowRlp.FirstItems(pair) is not [var first, var second, ..] || SlowRlp.Decode(first) is not byte[] name
                || SlowRlp.ToUInt64(SlowRlp.Decode(second)) is not { } version) return null;
            if (name.Length is >= 1 and <= 8 && name.All(static b => b < 0x80) && version <= uint.MaxValue)
                all.Add(new Capability(Encoding.ASCII.GetString(name), (uint)version));
        }

        return all;
    }
}
