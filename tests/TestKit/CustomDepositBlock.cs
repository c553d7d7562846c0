using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Codec.Json;
using OpSync.Codec.Keccak;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;

namespace OpSync.TestKit;

/// <summary>A recorded block whose first deposit has extra fields before and after its input, as on Mantle.</summary>
public sealed class CustomDepositBlock
{
    private const int FieldsBeforeInput = 7;
    private const int BufferSize = 1 << 18;

    private readonly ExecutionPayload _payload;
    private readonly byte[] _json;

    /// <param name="before">JSON name of the field before the input.</param>
    /// <param name="after">JSON name of the field after the input, or null for none.</param>
    public CustomDepositBlock(string before, string? after = null)
    {
        byte[] recorded = DevnetBlocks.Find("latest")!;
        using JsonDocument original = JsonDocument.Parse(recorded);
        if (!RollupConfig.TryRead(File.ReadAllBytes(DevnetBlocks.Rollup), out ChainSpec? chain, out string? error))
            throw new InvalidDataException(error);
        if (PayloadJson.ReadBlock(original.RootElement, chain, out _payload, out PayloadVersion version) is { } problem)
            throw new InvalidDataException(problem);
        _payload.Transactions[0] = Extend(_payload.Transactions[0].Span, after is not null);
        Id = new BlockId(_payload.BlockNumber, _payload.ComputeBlockHash(version));

        JsonNode block = JsonNode.Parse(recorded)!;
        JsonNode deposit = block["transactions"]![0]!;
        block["hash"] = $"{Id.Hash}";
        deposit["hash"] = $"{Keccak256.Hash(_payload.Transactions[0].Span)}";
        deposit[before] = "0x0";
        if (after is not null) deposit[after] = "0x5";
        _json = Encoding.UTF8.GetBytes(block.ToJsonString());
    }

    public BlockId Id { get; }

    /// <summary>Starts an endpoint that returns this block for every height, behind a proxyd.</summary>
    /// <param name="rawMethod">The method for raw data that the proxy allows; empty for none.</param>
    public RpcEndpoint Serve(string rawMethod) => new(DevnetBlocks.ChainId, _ => _json)
    {
        Listed = ["eth_chainId", "eth_getBlockByNumber", "eth_getBlockByHash", rawMethod],
        Method = method => method switch
        {
            "debug_getRawBlock" => Result(EncodeBlock()),
            "eth_getRawTransactionByBlockHashAndIndex" => Result(_payload.Transactions[0].Span),
            _ => null,
        },
    };

    private static string Result(ReadOnlySpan<byte> data) => $"\"result\":\"0x{Convert.ToHexStringLower(data)}\"";

    private static byte[] Extend(ReadOnlySpan<byte> deposit, bool hasLastField)
    {
        byte[] buffer = new byte[BufferSize];
        RlpWriter writer = new(buffer);
        writer.WriteRaw(deposit[..1]);
        int list = writer.BeginList();
        RlpReader reader = new(deposit[1..]);
        if (!reader.TryReadList(out RlpReader fields)) throw new InvalidDataException("The deposit is not a list.");
        for (int i = 0; fields.TryReadString(out ReadOnlySpan<byte> value); i++)
        {
            if (i == FieldsBeforeInput) writer.WriteUInt64(0);
            writer.WriteString(value);
        }

        if (hasLastField) writer.WriteUInt64(5);
        writer.EndList(list);
        return buffer[..writer.Written];
    }

    /// <summary>Encodes the transactions after an empty header, since callers take the header from the JSON.</summary>
    private byte[] EncodeBlock()
    {
        byte[] buffer = new byte[BufferSize];
        RlpWriter writer = new(buffer);
        int block = writer.BeginList();
        writer.EndList(writer.BeginList());
        int transactions = writer.BeginList();
        foreach (ReadOnlyMemory<byte> transaction in _payload.Transactions)
        {
            if (transaction.Span[0] >= 0xc0) writer.WriteRaw(transaction.Span);
            else writer.WriteString(transaction.Span);
        }

        writer.EndList(transactions);
        writer.EndList(block);
        return buffer[..writer.Written];
    }
}
