using System.Text.Json;
using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;

namespace OpSync.Codec.Json;

/// <summary>
/// Encoded transactions by hash. They replace JSON transactions that cannot be re-encoded, because their chain has its own types
/// or fields.
/// </summary>
public sealed class RawTransactionSet
{
    private const int NamesLengthMax = 100;

    private static readonly string[] KnownFields =
    [
        "accessList", "authorizationList", "blockHash", "blockNumber", "blockTimestamp", "blockTimestampMs", "chainId",
        "depositReceiptVersion", "feeCurrency", "from", "gas", "gasPrice", "hash", "input", "isSystemTx", "maxFeePerGas",
        "maxPriorityFeePerGas", "mint", "nonce", "r", "s", "sourceHash", "to", "transactionIndex", "type", "v", "value",
        "yParity",
    ];

    private readonly Dictionary<Hash32, byte[]> _byHash = [];

    /// <summary>Adds an encoded transaction.</summary>
    public void Add(ReadOnlySpan<byte> transaction)
    {
        if (!transaction.IsEmpty) _byHash[Keccak256.Hash(transaction)] = transaction.ToArray();
    }

    /// <summary>Adds the transactions of an RLP block, up to the first malformed one.</summary>
    /// <param name="countMax">Maximum number of transactions to add.</param>
    public void AddBlock(ReadOnlySpan<byte> block, int countMax)
    {
        RlpReader reader = new(block);
        if (!reader.TryReadList(out RlpReader parts) || !parts.TryReadList(out _)) return;
        if (!parts.TryReadList(out RlpReader items)) return;
        for (int i = 0; i < countMax; i++)
        {
            // A legacy transaction is a list, and a typed one is wrapped in a string.
            ReadOnlySpan<byte> rest = items.Rest;
            if (items.TryReadList(out _)) Add(rest[..^items.Rest.Length]);
            else if (items.TryReadString(out ReadOnlySpan<byte> typed)) Add(typed);
            else return;
        }
    }

    /// <summary>Returns the indexes of a JSON block's transactions that are not in the set and cannot be re-encoded.</summary>
    public IEnumerable<int> FindMissing(JsonElement block) => block.Member("transactions").Items().Index()
        .Where(t => HashOf(t.Item) is not null && !CanRead(t.Item)).Select(static t => t.Index);

    /// <summary>Returns an error if the bytes do not have the hash that the JSON transaction states; otherwise null.</summary>
    internal static string? FindMismatch(JsonElement json, ReadOnlySpan<byte> bytes)
    {
        if (HashOf(json) is not { } hash || Keccak256.Hash(bytes) == hash) return null;
        string unknown = string.Join(", ", json.EnumerateObject().Select(static f => f.Name).Except(KnownFields));
        return "the re-encoded transaction has a different hash"
            + (unknown.Length == 0 ? "" : $" (unknown fields: {PlainText.ToPrintableAscii(unknown, NamesLengthMax)})");
    }

    /// <summary>Returns the encoding of a JSON transaction, or null if it is not in the set.</summary>
    internal byte[]? Find(JsonElement json) =>
        _byHash.Count > 0 && HashOf(json) is { } hash ? _byHash.GetValueOrDefault(hash) : null;

    private bool CanRead(JsonElement json) =>
        Find(json) is not null || (TransactionJson.Read(json, out byte[] bytes) ?? FindMismatch(json, bytes)) is null;

    private static Hash32? HashOf(JsonElement json) => Hash32.TryParse(json.Member("hash").Text(), out Hash32 hash) ? hash : null;
}
