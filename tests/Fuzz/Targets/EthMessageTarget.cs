using OpSync.Codec.Primitives;
using OpSync.Devp2p.Eth;
using OpSync.Devp2p.Rlpx;
using OpSync.Fuzz.Kit;
using OpSync.TestKit;
using OpSync.TestKit.Reference;

namespace OpSync.Fuzz.Targets;

/// <summary>A message of eth/69. The sender chooses its id, so each input goes to the readers of all messages.</summary>
internal sealed class EthMessageTarget : FuzzTarget
{
    private const int Asked = 3;

    public override string Name => "eth-message";

    public override int SizeMax => 2_048;

    public override int VerdictsMin => 6;

    public override byte[] Generate(Random random)
    {
        byte[] N() => RlpTarget.AnyNumber(random);
        byte[] Hash() => random.NextBytes(32);
        object[] Some(Func<object> item) => [.. Enumerable.Range(0, random.Next(Asked + 1)).Select(_ => item())];
        object[] message = random.Next(5) switch
        {
            0 => [N(), N(), Hash(), (object[])[random.NextBytes(4), N()], N(), N(), Hash()],
            1 => [N(), N(), Hash()],
            2 => [N(), (object[])[random.Next(2) == 0 ? N() : Hash(), N(), N(), SlowRlp.Number(random.Next(2))]],
            3 => [N(), Some(Hash)],
            _ => [N(), Some(() => Some(Hash))],
        };
        return SlowRlp.Encode(message);
    }

    public override void Describe(ReadOnlySpan<byte> input, Structure structure) => RlpTarget.DescribeItems(input, structure);

    public override byte[]? MutateDeeply(Random random, byte[] input) => RlpTarget.ChangeItem(random, input);

    public override Verdict Run(byte[] input)
    {
        AllocationBound bound = AllocationBound.Start();
        bool isStatus = EthStatus.TryRead(input, out EthStatus status);
        bool isRange = EthRange.TryRead(input, out EthRange range);
        bool isQuery = HeadersQuery.TryRead(input, out ulong queryId, out HeadersQuery query);
        bool isHashes = HashesQuery.TryRead(input, out ulong hashesId, out Hash32[] hashes);
        // Not disposed, because the array is not pooled.
        EthItems? answer = EthItems.Read(new RlpxMessage(0, input, input.Length), Asked);
        bound.End(1_024 + (8 * input.Length));

        // RLP has one encoding per value, so a message that re-encodes to the same bytes was parsed correctly.
        List<object> items = SlowRlp.Decode(input) as List<object> ?? [];
        FuzzFailure.UnlessEqual(IsStatus(items), isStatus, "as Status:");
        if (isStatus) FuzzFailure.UnlessSame(input, status.ToRlp(), "Status written again:");
        FuzzFailure.UnlessEqual(IsRange(items), isRange, "as BlockRangeUpdate:");
        if (isRange) FuzzFailure.UnlessSame(input, range.ToRlp(), "BlockRangeUpdate written again:");

        List<object>? asked = items is [var id, List<object> list] && IsNumber(id) ? list : null;
        FuzzFailure.UnlessEqual(asked is not null && asked.All(IsHash), isHashes, "as GetBlockBodies:");
        if (isHashes) FuzzFailure.UnlessSame(input, HashesQuery.Write(hashesId, hashes), "GetBlockBodies written again:");
        FuzzFailure.UnlessEqual(IsQuery(asked), isQuery, "as GetBlockHeaders:");
        if (isQuery)
        {
            asked![1] = SlowRlp.Number(Math.Min(SlowRlp.ToUInt64(asked[1])!.Value, EthProtocol.ItemsMax));
            FuzzFailure.UnlessSame(SlowRlp.Encode(items), query.Write(queryId), "GetBlockHeaders written again:");
        }

        CheckAnswer(input, answer);
        int code = (isStatus ? 1 : 0) + (isRange ? 2 : 0) + (isQuery ? 4 : 0) + (isHashes ? 8 : 0) + (answer is null ? 0 : 16);
        return Verdict.Of(code != 0, code, asked?.Count ?? items.Count);
    }

    /// <summary>The contents of response items are left to the header and body readers.</summary>
    private static void CheckAnswer(byte[] input, EthItems? answer)
    {
        List<byte[]>? items = SlowRlp.Split(input) is [var id, var list] && IsNumber(SlowRlp.Decode(id))
            ? SlowRlp.Split(list) : null;
        bool isAnswer = items is { Count: <= Asked } && items.All(static item => item[0] >= 0xc0);
        FuzzFailure.UnlessEqual(isAnswer, answer is not null, "as an answer:");
        if (answer is null) return;
        FuzzFailure.UnlessEqual(items!.Count, answer.Count, "items of an answer:");
        for (int i = 0; i < items.Count; i++) FuzzFailure.UnlessSame(items[i], answer[i].Span, "item of an answer:");
    }

    private static bool IsStatus(List<object> items) =>
        items is [var version, var network, var genesis, List<object> and [byte[] { Length: 4 }, var next], .. var range]
        && IsNumber(version) && IsNumber(network) && IsHash(genesis) && IsNumber(next) && IsRange(range);

    private static bool IsRange(List<object> items) =>
        items is [var earliest, var latest, var hash] && IsNumber(earliest) && IsNumber(latest) && IsHash(hash);

    private static bool IsQuery(List<object>? items) => items is [var start, var count, var skip, var reverse]
        && (IsHash(start) || IsNumber(start)) && IsNumber(count) && IsNumber(skip) && SlowRlp.ToUInt64(reverse) <= 1;

    private static bool IsNumber(object? item) => SlowRlp.ToUInt64(item) is not null;

    private static bool IsHash(object item) => item is byte[] { Length: 32 };
}
