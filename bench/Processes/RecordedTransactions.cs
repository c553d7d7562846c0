using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;
using OpSync.TestKit;

namespace OpSync.Bench.Processes;

/// <summary>Fills blocks with the transactions of the recorded blocks, so that they compress like real ones.</summary>
/// <remarks>
/// The recordings have only 220 kB, so a compressor would find the repetitions. Each copy therefore has the bytes of its calldata
/// and signature multiplied by a random odd number, which keeps the zeros and the repetitions within the transaction.
/// </remarks>
internal static class RecordedTransactions
{
    /// <summary>A legacy transaction starts with its RLP list, and any other with a type below this value.</summary>
    private const byte ListPrefix = 0xc0;

    /// <summary>SSZ has an offset for each transaction.</summary>
    private const int OffsetBytes = sizeof(uint);

    /// <summary>In ascending order of the stored size.</summary>
    private static readonly Recorded[] All =
    [
        .. from file in Directory.GetFiles(RepositoryRoot.Combine("tests", "Vectors", "real-blocks", "blocks"), "*.json").Order()
           from transaction in RealBlock.Load(Path.GetFileNameWithoutExtension(file)).Payload.Transactions
           where transaction.Span[0] != L1Attributes.DepositType
           let storedBytes = StoredSize(transaction.Span) - StoredSize([0]) + OffsetBytes
           orderby storedBytes
           select new Recorded(transaction, storedBytes),
    ];

    /// <summary>Replaces the transactions after a payload's deposit. The caller must update the block hash.</summary>
    /// <param name="storedBytes">The approximate size of the block after compression with Snappy.</param>
    public static void Fill(ExecutionPayload payload, PayloadVersion version, int storedBytes)
    {
        while (payload.Transactions.Count > 1) payload.Transactions.RemoveAt(payload.Transactions.Count - 1);
        Random random = new((int)payload.BlockNumber);
        int left = storedBytes - StoredSize(payload.ToSsz(version));
        while (Array.FindLastIndex(All, t => t.StoredBytes <= left) is >= 0 and var largest)
        {
            Recorded next = All[random.Next(largest + 1)];
            payload.Transactions.Add(Scramble(next.Bytes.Span, factor: random.Next(byte.MaxValue) | 1));
            left -= next.StoredBytes;
        }
    }

    private static int StoredSize(ReadOnlySpan<byte> bytes) => PayloadResponse.Encode(bytes, PayloadVersion.V1).Length;

    private static byte[] Scramble(ReadOnlySpan<byte> transaction, int factor)
    {
        byte[] copy = transaction.ToArray();
        new RlpReader(transaction[0] < ListPrefix ? transaction[1..] : transaction).TryReadList(out RlpReader fields);
        while (!fields.IsEnd)
        {
            if (fields.TryReadList(out _)) continue;
            if (!fields.TryReadString(out ReadOnlySpan<byte> field)) throw new FormatException("A transaction has invalid RLP.");
            if (field.Length < Hash32.Size) continue;
            foreach (ref byte value in copy.AsSpan(copy.Length - fields.Rest.Length - field.Length, field.Length))
                value = unchecked((byte)(value * factor));
        }

        return copy;
    }

    private readonly record struct Recorded(ReadOnlyMemory<byte> Bytes, int StoredBytes);
}
