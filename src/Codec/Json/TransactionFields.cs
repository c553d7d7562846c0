using System.Buffers;
using System.Runtime.InteropServices;
using System.Text.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;
using OpSync.Codec.Transactions;

namespace OpSync.Codec.Json;

/// <summary>Reads the fields of a JSON transaction in the order in which its RLP list has them.</summary>
internal static class TransactionFields
{
    /// <summary>Bytes by which the RLP can exceed the JSON size, because of defaults for missing fields.</summary>
    private const int ExtraBufferSize = 512;

    private static readonly string[] Legacy = ["nonce", "gasPrice", "gas", "to", "value", "input", "v", "r", "s"];
    private static readonly string[] Deposit = ["sourceHash", "from", "to", "mint", "value", "gas", "isSystemTx", "input"];
    private static readonly string[] AccessList =
        ["chainId", "nonce", "gasPrice", "gas", "to", "value", "input", "accessList", "yParity", "r", "s"];
    private static readonly string[] DynamicFee =
        [
            "chainId", "nonce", "maxPriorityFeePerGas", "maxFeePerGas", "gas", "to", "value", "input", "accessList",
            "yParity", "r", "s",
        ];
    private static readonly string[] SetCode = [.. DynamicFee[..^3], "authorizationList", "yParity", "r", "s"];
    private static readonly string[] FeeCurrency = [.. DynamicFee[..^3], "feeCurrency", "yParity", "r", "s"];

    /// <param name="bytes">The encoded transaction; unusable after an error.</param>
    /// <returns>An error message with the field name, or null.</returns>
    public static string? Read(JsonElement json, TransactionType type, out byte[] bytes)
    {
        bytes = [];
        HexFields fields = new(json);
        byte[] buffer = ArrayPool<byte>.Shared.Rent(JsonMarshal.GetRawUtf8Value(json).Length + ExtraBufferSize);
        try
        {
            RlpWriter writer = new(buffer);
            if (type != TransactionType.Legacy) writer.WriteRaw([(byte)type]);
            int list = writer.BeginList();
            foreach (string name in NamesOf(type))
            {
                Write(ref writer, fields, name, type);
                if (fields.Error is not null) return fields.Error;
            }

            writer.EndList(list);
            bytes = buffer[..writer.Written];
            return null;
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    private static string[] NamesOf(TransactionType type) => type switch
    {
        TransactionType.Legacy => Legacy,
        TransactionType.AccessList => AccessList,
        TransactionType.DynamicFee => DynamicFee,
        TransactionType.SetCode => SetCode,
        TransactionType.FeeCurrency => FeeCurrency,
        TransactionType.Deposit => Deposit,
        _ => throw new ArgumentOutOfRangeException(nameof(type)),
    };

    private static void Write(ref RlpWriter writer, HexFields fields, string name, TransactionType type)
    {
        switch (name)
        {
            case "to" when type == TransactionType.SetCode && !fields.Has(name):
                fields.Fail("to: missing");
                break;
            case "to" or "feeCurrency" or "mint" when !fields.Has(name):
                writer.WriteString([]);
                break;
            case "to" or "feeCurrency" or "from":
                writer.WriteString(fields.Address(name).Bytes);
                break;
            case "sourceHash":
                writer.WriteString(fields.Hash(name).Bytes);
                break;
            case "input":
                writer.WriteString(fields.Data(name, PayloadByNumber.SizeMax));
                break;
            case "chainId" or "nonce" or "gas":
                writer.WriteUInt64(fields.UInt64(name));
                break;
            case "isSystemTx":
                writer.WriteUInt64(fields.Flag(name) ? 1UL : 0);
                break;
            case "v":
                UInt256 v = fields.UInt256(name);
                if (!LegacyV.TrySplit(v, out _, out _)) fields.Fail("v: states neither a parity nor a chain id");
                writer.WriteUInt256(v);
                break;
            case "yParity":   // clients give this, v, or both
                ulong parity = fields.UInt64(fields.Has(name) ? name : "v");
                if (parity > 1) fields.Fail("yParity: neither 0 nor 1");
                writer.WriteUInt64(parity);
                break;
            case "accessList":
                WriteAccessList(ref writer, fields);
                break;
            case "authorizationList":
                WriteAuthorizations(ref writer, fields);
                break;
            default:
                writer.WriteUInt256(fields.UInt256(name));
                break;
        }
    }

    private static void WriteAccessList(ref RlpWriter writer, HexFields fields)
    {
        int list = writer.BeginList();
        foreach (JsonElement item in fields.Items("accessList", TransactionList.CountMax))
        {
            HexFields entry = new(item, "accessList: ");
            int fieldsOfEntry = writer.BeginList();
            writer.WriteString(entry.Address("address").Bytes);
            int keys = writer.BeginList();
            foreach (JsonElement key in entry.Items("storageKeys", TransactionList.CountMax))
            {
                byte[] bytes = entry.Data(key, "storageKeys", Hash32.Size);
                if (bytes.Length != Hash32.Size) entry.Fail("storageKeys: a key is not 32 bytes long");
                writer.WriteString(bytes);
            }

            writer.EndList(keys);
            writer.EndList(fieldsOfEntry);
            if (entry.Error is null) continue;
            fields.Fail(entry.Error);
            return;
        }

        writer.EndList(list);
    }

    private static void WriteAuthorizations(ref RlpWriter writer, HexFields fields)
    {
        int list = writer.BeginList();
        foreach (JsonElement item in fields.Items("authorizationList", TransactionList.CountMax))
        {
            HexFields entry = new(item, "authorizationList: ");
            int fieldsOfEntry = writer.BeginList();
            writer.WriteUInt256(entry.UInt256("chainId"));
            writer.WriteString(entry.Address("address").Bytes);
            writer.WriteUInt64(entry.UInt64("nonce"));
            ulong parity = entry.UInt64("yParity");
            if (parity > byte.MaxValue) entry.Fail("yParity: above 255");
            writer.WriteUInt64(parity);
            writer.WriteUInt256(entry.UInt256("r"));
            writer.WriteUInt256(entry.UInt256("s"));
            writer.EndList(fieldsOfEntry);
            if (entry.Error is null) continue;
            fields.Fail(entry.Error);
            return;
        }

        writer.EndList(list);
    }
}
