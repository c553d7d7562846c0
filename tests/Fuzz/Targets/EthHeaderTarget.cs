using System.Security.Cryptography;
using OpSync.Codec.OpStack;
using OpSync.Devp2p.Eth;
using OpSync.Fuzz.Kit;
using OpSync.TestKit;
using OpSync.TestKit.Reference;

namespace OpSync.Fuzz.Targets;

/// <summary>A header in an eth/69 response.</summary>
internal sealed class EthHeaderTarget : FuzzTarget
{
    /// <summary>Fields of a header of each version, from 1 on.</summary>
    private static readonly int[] Fields = [16, 17, 20, 21];

    private static readonly byte[] NoOmmers = SlowKeccak.Hash([0xc0]), s_noWithdrawals = SlowKeccak.Hash([0x80]);

    public override string Name => "eth-header";

    public override int SizeMax => 1_024;

    public override int Cost => 2;

    public override byte[] Generate(Random random)
    {
        byte[] N() => RlpTarget.AnyNumber(random);
        byte[] Hash() => random.NextBytes(32);
        int count = Fields[random.Next(Fields.Length)];
        object[] fields =
        [
            Hash(), NoOmmers, random.NextBytes(20), Hash(), Hash(), Hash(), random.NextBytes(256), SlowRlp.Number(0),
            N(), N(), N(), N(), random.NextBytes(random.Next(33)), Hash(), new byte[8], N(),
            count == 21 ? Hash() : s_noWithdrawals, N(), N(), Hash(), SHA256.HashData([]),
        ];
        return SlowRlp.Encode(fields[..count]);
    }

    public override void Describe(ReadOnlySpan<byte> input, Structure structure) => RlpTarget.DescribeItems(input, structure);

    public override byte[]? MutateDeeply(Random random, byte[] input) => RlpTarget.ChangeItem(random, input);

    public override Verdict Run(byte[] input)
    {
        AllocationBound bound = AllocationBound.Start();
        bool isRead = HeaderRlp.TryRead(input, out BlockHeaderView header);
        bound.End(0);

        List<object> fields = SlowRlp.Decode(input) as List<object> ?? [];
        bool isHeader = Fields.Contains(fields.Count)
            && fields.Index().All(field => field.Item is byte[] bytes && Fits(field.Index, bytes, fields.Count));
        FuzzFailure.UnlessEqual(isHeader, isRead, "slow reader and reader disagree:");
        if (!isRead) return Verdict.Of(false, 0, fields.Count);

        FuzzFailure.UnlessEqual(Array.IndexOf(Fields, fields.Count), header.Version - PayloadVersion.V1, "version:");
        FuzzFailure.UnlessEqual(SlowRlp.ToUInt64(fields[8]), header.Number, "height:");
        FuzzFailure.UnlessSame((byte[])fields[0], header.ParentHash.Bytes, "parent:");
        FuzzFailure.UnlessSame(SlowKeccak.Hash(input), header.ComputeHash().Bytes, "hash:");
        return Verdict.Of(true, fields.Count);
    }

    /// <summary>Whether an OP Stack block can have a value in a field.</summary>
    private static bool Fits(int place, byte[] value, int count) => place switch
    {
        1 => value.SequenceEqual(NoOmmers),
        2 => value.Length == 20,
        6 => value.Length == 256,
        7 => value.Length == 0,   // difficulty
        8 or 9 or 10 or 11 or 17 or 18 => SlowRlp.ToUInt64(value) is not null,
        12 => value.Length <= 32,   // extra data
        14 => value.SequenceEqual(new byte[8]),   // nonce
        15 => value is { Length: <= 32 } and not [0, ..],   // base fee
        16 when count < 21 => value.SequenceEqual(s_noWithdrawals),
        20 => value.SequenceEqual(SHA256.HashData([])),   // requests
        _ => value.Length == 32,
    };
}
