using OpSync.Codec.OpStack;
using OpSync.Fuzz.Kit;
using OpSync.Fuzz.Reference;
using OpSync.TestKit.Reference;

namespace OpSync.Fuzz.Targets;

/// <summary>
/// The time carried by a Base block's transactions. Input: one byte for the height, then each transaction with a one-byte length
/// prefix.
/// </summary>
internal sealed class TimeDepositTarget : FuzzTarget
{
    private const ulong GenesisTime = 1_000, FirstOfDenim = 8;

    private static readonly ChainSpec Chain = new(
        8_453, default, GenesisTime, default, ForkSchedule.FromGenesis(Fork.Jovian), new BlockTime(0, 2_000),
        new BlockTime(FirstOfDenim, 200))
    { DenimTime = GenesisTime + 15 };

    public override string Name => "time-deposit";

    public override IReadOnlyList<byte[]> Dictionary { get; } =
        [[0x7e], [0x80], [0x86, 0xbd, 0xf3, 0x94], Deposit(8, 0), Deposit(9, 200)];

    public override byte[] Generate(Random random)
    {
        int number = random.Next(64);
        List<byte[]> transactions = [[0x7e]];
        if (MillisecondsOf(number) is { } due) transactions.Add(Deposit((ulong)number, due));
        for (int i = random.Next(3); i > 0; i--) transactions.Add([2, (byte)random.Next(256)]);
        return Write(number, transactions);
    }

    public override void Describe(ReadOnlySpan<byte> input, Structure structure)
    {
        structure.Cut(1);
        for (int at = 1; at < input.Length; at += 1 + input[at])
        {
            structure.Cut(at);
            structure.Number(at, 1, NumberForm.LittleEndian);
        }
    }

    /// <summary>Moves or duplicates a transaction, or changes a deposit field and re-encodes the deposit.</summary>
    public override byte[]? MutateDeeply(Random random, byte[] input)
    {
        if (Read(input) is not { Count: > 0 } transactions) return null;
        int one = random.Next(transactions.Count), other = random.Next(transactions.Count);
        if (random.Next(3) == 0)
        {
            if (random.Next(2) == 0) transactions.Insert(other, transactions[one]);
            else (transactions[one], transactions[other]) = (transactions[other], transactions[one]);
        }
        else
        {
            if (transactions[one] is not [0x7e, .. var rest]) return null;
            if (SlowRlp.Decode(rest) is not List<object> { Count: > 0 } fields) return null;
            int field = random.Next(fields.Count);
            byte[] bytes = [.. fields[field] as byte[] ?? []];
            Array.Resize(ref bytes, Math.Max(0, bytes.Length + random.Next(-1, 2)));
            if (bytes.Length > 0) bytes[random.Next(bytes.Length)] ^= (byte)random.Next(256);
            fields[field] = bytes;
            transactions[one] = [0x7e, .. SlowRlp.Encode(fields)];
        }

        return transactions.TrueForAll(static t => t.Length <= byte.MaxValue) ? Write(input[0], transactions) : null;
    }

    public override Verdict Run(byte[] input)
    {
        if (Read(input) is not { } transactions) return default;
        ulong number = input[0];
        ExecutionPayload payload = new() { BlockNumber = number, Timestamp = Chain.TimestampOf(number) };
        foreach (byte[] transaction in transactions) payload.Transactions.Add(transaction);
        byte[] ssz = payload.ToSsz(PayloadVersion.V4);
        PayloadFault fault = ExecutionPayloadView.Read(ssz, PayloadVersion.V4, out ExecutionPayloadView view);
        FuzzFailure.UnlessEqual(PayloadFault.None, fault, "payload:");

        AllocationBound bound = AllocationBound.Start();
        bool isRight = TimeDeposit.IsValid(Chain, in view);
        bound.End(0);

        int? due = MillisecondsOf((int)number);
        FuzzFailure.UnlessEqual(SlowTimeDeposit.IsRight(number, due, transactions), isRight, "slow reader and reader disagree:");
        return Verdict.Of(isRight, due ?? 1, transactions.Count);
    }

    private static int? MillisecondsOf(int number) => number < (int)FirstOfDenim ? null : (number - (int)FirstOfDenim) % 5 * 200;

    private static byte[] Deposit(ulong number, int milliseconds)
    {
        byte[] deposit = new byte[TimeDeposit.Size];
        TimeDeposit.Write(number, milliseconds, deposit);
        return deposit;
    }

    private static byte[] Write(int number, IEnumerable<byte[]> transactions) =>
        [(byte)number, .. transactions.SelectMany(static t => (byte[])[(byte)t.Length, .. t])];

    private static List<byte[]>? Read(byte[] input)
    {
        List<byte[]> transactions = [];
        for (int at = 1; at < input.Length; at += 1 + input[at])
        {
            if (at + 1 + input[at] > input.Length) return null;
            transactions.Add(input[(at + 1)..(at + 1 + input[at])]);
        }

        return input.Length > 0 ? transactions : null;
    }
}
