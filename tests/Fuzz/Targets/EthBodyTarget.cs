using OpSync.Devp2p.Eth;
using OpSync.Fuzz.Kit;
using OpSync.TestKit;
using OpSync.TestKit.Reference;

namespace OpSync.Fuzz.Targets;

/// <summary>A body in an eth/69 response.</summary>
internal sealed class EthBodyTarget : FuzzTarget
{
    public override string Name => "eth-body";

    public override int SizeMax => 1_024;

    public override int Cost => 2;

    public override byte[] Generate(Random random)
    {
        object[] none = [], transactions =
        [
            .. Enumerable.Range(0, random.Next(6)).Select<int, object>(_ => random.Next(2) == 0
                ? random.NextBytes(random.Next(1, 80)) : new object[] { random.NextBytes(random.Next(80)) }),
        ];
        return SlowRlp.Encode(random.Next(2) == 0 ? (object[])[transactions, none] : [transactions, none, none]);
    }

    public override void Describe(ReadOnlySpan<byte> input, Structure structure) => RlpTarget.DescribeItems(input, structure);

    public override byte[]? MutateDeeply(Random random, byte[] input) => RlpTarget.ChangeItem(random, input);

    public override Verdict Run(byte[] input)
    {
        List<Range> places = new(input.Length);
        AllocationBound bound = AllocationBound.Start();
        bool isRead = BodyRlp.TryRead(input, places);
        bound.End(64);

        // A legacy transaction is a list and stays as is. Any other is wrapped in a string.
        List<byte[]>? parts = SlowRlp.Split(input);
        List<byte[]?>? expected = parts is [_, [0xc0]] or [_, [0xc0], [0xc0]]
            ? SlowRlp.Split(parts[0])?.ConvertAll(static item => item[0] >= 0xc0 ? item : SlowRlp.Decode(item) as byte[]) : null;
        bool isBody = expected is not null && expected.All(static transaction => transaction is [_, ..]);
        FuzzFailure.UnlessEqual(isBody, isRead, "slow reader and reader disagree:");
        if (!isRead) return Verdict.Of(false, 0, parts?.Count ?? 0);

        FuzzFailure.UnlessEqual(expected!.Count, places.Count, "transactions:");
        for (int i = 0; i < places.Count; i++) FuzzFailure.UnlessSame(expected[i], input.AsSpan(places[i]), "a transaction:");
        FuzzFailure.UnlessSame(SlowTrie.Root(expected!), BodyRlp.ComputeRoot(input, places).Bytes, "root:");
        return Verdict.Of(true, parts!.Count, places.Count);
    }
}
