using System.Text;
using System.Text.Json;
using OpSync.Codec.Receipts;
using OpSync.Codec.Rlp;
using OpSync.Fuzz.Kit;
using OpSync.Fuzz.Reference;
using OpSync.Silo.Fetching;
using OpSync.Silo.Http;
using OpSync.TestKit;

namespace OpSync.Fuzz.Targets;

/// <summary>The result of a JSON-RPC call for receipts. The reader's first chunk ends at a position within it.</summary>
internal sealed class ReceiptsResponseTarget : FuzzTarget
{
    private const int ChunkBytes = 64 << 10;

    private static readonly Uri Url = new("http://provider.invalid");

    /// <summary>Values of every kind, which replace those of members.</summary>
    private static readonly string[] Values =
    [
        "null", "1", "true", "[]", "{}", "\"\"", "\"0x\"", "\"0x0\"", "\"0x7f\"", "\"0x80\"", "\"0X00\"", "[null]", "[{}]",
        "\"0x10000000000000000\"", "\"\\ud800\"", """{"logs":[{"data":1}],"result":[]}""",
    ];

    public override string Name => "receipts-response";

    public override int Cost => 2;

    public override int VerdictsMin => 12;

    public override IReadOnlyList<byte[]> Dictionary { get; } =
    [
        .. Values.Concat([",", ":", "[", "]", "{", "}", "\"logs\":[],", "\"data\":\"0x01\",", "\"topics\":[],", "\"x\":"])
            .Select(Encoding.UTF8.GetBytes),
        [0xff],
    ];

    public override byte[] Generate(Random random) => Write(random, isValid: true);

    /// <summary>Changes of bytes rarely leave valid JSON, so this writes new JSON with wrong and duplicate members.</summary>
    public override byte[]? MutateDeeply(Random random, byte[] input) => Write(random, isValid: false);

    public override Verdict Run(byte[] input)
    {
        byte[] call = [.. "{\"result\":"u8, .. input, .. ",\"id\":0}"u8];
        int split = input.Sum(static b => b) % call.Length;
        byte[] response = new byte[ChunkBytes - split + call.Length];
        response.AsSpan().Fill((byte)' ');
        call.CopyTo(response, ChunkBytes - split);

        using ReceiptResponseReader reader = new();
        using MemoryStream source = new(response);
        using JsonDocument? parsed = OrNull(() => JsonDocument.Parse(call));
        UntrustedJsonDocument? envelope = OrNull(() => Completed.Get(
            new ValueTask<UntrustedJsonDocument>(reader.ReadAsync(source, 1 << 20, null, CancellationToken.None))));
        FuzzFailure.UnlessEqual(parsed is not null, envelope is not null, "as JSON:");
        if (envelope is null) return default;

        using RpcBlocks responses = new(envelope, 1, TimeSpan.Zero, Url);
        CallProblem? problem = reader.GetList(responses, 0, out ReadOnlyMemory<byte> list);
        byte[]? expected = SlowReceiptJson.Read(SlowReceiptJson.Last(parsed!.RootElement, "result", static r => r));
        FuzzFailure.UnlessEqual(expected is not null, problem is null, "as receipts:");
        if (problem is not null) return Verdict.Of(false, problem.Text.Length);
        RlpReader whole = new(list.Span);
        FuzzFailure.Unless(whole.TryReadList(out RlpReader items) && whole.IsEnd, "not a list");
        FuzzFailure.UnlessSame(expected, items.Rest, "receipts:");
        if (!ReceiptList.TryRead(list, out Receipt[]? receipts)) return Verdict.Of(false, 1);

        // Receipts are verified as they were received, and then stored in another encoding.
        FuzzFailure.Unless(ReceiptList.TryRead(ReceiptList.Write(receipts), out Receipt[]? stored), "stored list is invalid");
        FuzzFailure.Unless(
            ReceiptList.ComputeRoots(receipts).Contains(ReceiptList.ComputeRoot(stored!, hasNonces: true)), "other root");
        return Verdict.Of(true, 0, receipts.Length);
    }

    private static byte[] Write(Random random, bool isValid)
    {
        return Encoding.UTF8.GetBytes(random.Next(4) == 0 ? Receipt() : Some(3, () => random.Next(4) == 0 ? Raw() : Receipt()));

        string Receipt() => Object(
            ("type", $"\"0x{random.GetItems<int>([0, 2, 0x79, 0x7b, 0x7e], 1)[0]:x}\""), ("status", $"\"0x{random.Next(2)}\""),
            ("cumulativeGasUsed", Number()), ("logsBloom", Data(256)), ("logs", Some(2, Log)), ("depositNonce", Number()),
            ("depositReceiptVersion", Number()), ("baseFee", Number()), ("committedPhases", Number()), ("other", Value()));

        string Log() => Object(
            ("address", Data(20)), ("topics", Some(isValid ? 4 : 5, () => Data(32))),
            ("data", Data(random.GetItems<int>([0, 1, 1, 55, 56], 1)[0])), ("removed", Value()));

        string Raw() => $"\"0x{(random.Next(2) == 0 ? "" : "7e")}f901060180b90100{random.GetHexString(512)}c0\"";

        string Object(params (string Name, string Value)[] members)
        {
            random.Shuffle(members);
            return $"{{{string.Join(',', members.SelectMany(Vary).Select(static m => $"\"{m.Name}\":{m.Value}"))}}}";
        }

        (string Name, string Value)[] Vary((string Name, string Value) member) => (isValid ? -1 : random.Next(30)) switch
        {
            0 => [],
            1 => [(member.Name, Value())],
            2 => [member, (member.Name, Value())],
            3 => [member, member],
            _ => [member],
        };

        string Some(int countMax, Func<string> item) =>
            $"[{string.Join(',', Enumerable.Range(0, random.Next(countMax + 1)).Select(_ => item()))}]";

        string Number() => $"\"0x{random.NextInt64() >> random.Next(64):x}\"";

        string Data(int length) => $"\"0x{Convert.ToHexStringLower(random.NextBytes(length))}\"";

        string Value() => Values[random.Next(Values.Length)];
    }

    private static T? OrNull<T>(Func<T> parse)
        where T : class
    {
        try
        {
            return parse();
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
