using OpSync.Codec.Bulk;
using OpSync.Fuzz.Kit;
using OpSync.TestKit;

namespace OpSync.Fuzz.Targets;

/// <summary>An OpSync peer's response to a request for state trie nodes.</summary>
internal sealed class StateReplyTarget : FuzzTarget
{
    private const int CountMax = 4;

    public override string Name => "state-reply";

    public override int VerdictsMin => 12;

    public override byte[] Generate(Random random)
    {
        if (random.Next(6) == 0)
            return BulkResponse.CreateError((BulkCode)random.Next(1, 5), TimeSpan.FromMilliseconds(random.Next(90_000)));
        List<byte> answer = [0];
        int count = random.Next(1, CountMax + 1);
        for (int i = 0; i < count; i++)
        {
            byte[] item = random.NextBytes(random.Next(1, 200));
            answer.AddRange(random.Next(4) == 0 ? [255, 255, 255, 255] : [.. BitConverter.GetBytes(item.Length), .. item]);
        }

        // Only a response with all items is complete.
        byte end = (byte)random.Next(count == CountMax ? 0 : 1, 5);
        return [.. answer, 0, 0, 0, 0, end, .. BitConverter.GetBytes(random.Next(90_000))];
    }

    public override void Describe(ReadOnlySpan<byte> input, Structure structure)
    {
        if (input.Length == 0) return;
        structure.Number(0, 1, NumberForm.LittleEndian);
        for (long at = 1; at + 4 <= input.Length;)
        {
            structure.Cut((int)at);
            structure.Number((int)at, 4, NumberForm.LittleEndian);
            uint length = BitConverter.ToUInt32(input[(int)at..]);
            at += 4L + (length == uint.MaxValue ? 0 : length);
        }
    }

    public override Verdict Run(byte[] input)
    {
        AllocationBound bound = AllocationBound.Start();
        BulkFault fault = StateItemsReply.Read(input, CountMax, out StateItemsReply? reply);
        bound.End(input.Length + 1_024);

        List<byte[]?>? expected = Slow(input);
        FuzzFailure.UnlessEqual(expected is not null, fault == BulkFault.None, "accepted:");
        FuzzFailure.UnlessEqual(fault == BulkFault.None, reply is not null, "reply:");
        if (reply is null) return Verdict.Of(false, (int)fault);
        FuzzFailure.UnlessEqual(expected!.Count, reply.Items.Count, "count:");
        for (int i = 0; i < expected.Count; i++)
        {
            FuzzFailure.UnlessEqual(expected[i] is null, reply.Items[i] is null, "held:");
            if (expected[i] is { } bytes) FuzzFailure.UnlessSame(bytes, reply.Items[i], "item:");
        }

        FuzzFailure.Unless(reply.RetryAfter <= BulkResponse.RetryAfterMax, "retry", reply.RetryAfter.ToString());
        return Verdict.Of(true, 64 | (int)reply.Code << 3 | (int)reply.End, reply.Items.Count);
    }

    /// <summary>Returns a response's items. Empty for a rejection, null for an invalid response.</summary>
    private static List<byte[]?>? Slow(byte[] answer)
    {
        if (answer.Length == 0) return null;
        if (answer[0] != 0) return answer[0] <= 4 && answer.Length == 5 ? [] : null;
        List<byte[]?> items = [];
        for (int at = 1; at + 4 <= answer.Length;)
        {
            uint length = BitConverter.ToUInt32(answer, at);
            at += 4;
            if (length == 0)
            {
                bool isEnd = answer.Length == at + 5 && answer[at] <= 4 && items.Count > 0;
                return isEnd && (answer[at] != 0 || items.Count == CountMax) ? items : null;
            }

            if (items.Count == CountMax) return null;
            if (length == uint.MaxValue)
            {
                items.Add(null);
                continue;
            }

            if (length > 48 * 1_024 || answer.Length - at < length) return null;
            items.Add(answer[at..(at + (int)length)]);
            at += (int)length;
        }

        return null;
    }
}
