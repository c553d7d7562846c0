using System.Text.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;
using OpSync.Codec.Transactions;
using static OpSync.Codec.Json.TransactionField;

namespace OpSync.Codec.Json;

/// <summary>Encodes the fields of a JSON transaction in the order in which its RLP list has them.</summary>
internal static class TransactionFields
{
    private static readonly TransactionField[] OfLegacy = [Nonce, GasPrice, Gas, To, Value, Input, V, R, S];
    private static readonly TransactionField[] OfDeposit = [SourceHash, From, To, Mint, Value, Gas, IsSystemTx, Input];
    private static readonly TransactionField[] OfAccessList =
        [ChainId, Nonce, GasPrice, Gas, To, Value, Input, AccessList, YParity, R, S];
    private static readonly TransactionField[] OfDynamicFee =
        [ChainId, Nonce, MaxPriorityFeePerGas, MaxFeePerGas, Gas, To, Value, Input, AccessList, YParity, R, S];
    private static readonly TransactionField[] OfSetCode = [.. OfDynamicFee[..^3], AuthorizationList, YParity, R, S];
    private static readonly TransactionField[] OfFeeCurrency = [.. OfDynamicFee[..^3], FeeCurrency, YParity, R, S];

    /// <param name="fields">Receives the first error.</param>
    /// <returns>The length of the encoded transaction; meaningless after an error.</returns>
    public static int Encode(in TransactionMembers members, TransactionType type, HexFields fields, Span<byte> target)
    {
        RlpWriter writer = new(target);
        if (type != TransactionType.Legacy) writer.WriteRaw([(byte)type]);
        int list = writer.BeginList();
        foreach (TransactionField field in FieldsOf(type))
        {
            if (field is To or FeeCurrency or Mint && !members.Has(field))
            {
                if (type == TransactionType.SetCode) fields.Fail("to: missing");
                writer.WriteString([]);
            }
            else
            {
                // Clients send yParity, v, or both.
                TransactionField source = field == YParity && !members.Has(field) ? V : field;
                Write(ref writer, fields, field, members[source], TransactionMembers.NameOf(source));
            }

            if (fields.Error is not null) return 0;
        }

        writer.EndList(list);
        return writer.Written;
    }

    private static TransactionField[] FieldsOf(TransactionType type) => type switch
    {
        TransactionType.Legacy => OfLegacy,
        TransactionType.AccessList => OfAccessList,
        TransactionType.DynamicFee => OfDynamicFee,
        TransactionType.SetCode => OfSetCode,
        TransactionType.FeeCurrency => OfFeeCurrency,
        TransactionType.Deposit => OfDeposit,
        _ => throw new ArgumentOutOfRangeException(nameof(type)),
    };

    private static void Write(ref RlpWriter writer, HexFields fields, TransactionField field, JsonElement value, string name)
    {
        switch (field)
        {
            case To or FeeCurrency or From:
                writer.WriteString(fields.Address(value, name).Bytes);
                break;
            case SourceHash:
                writer.WriteString(fields.Hash(value, name).Bytes);
                break;
            case Input:
                fields.CopyData(value, name, PayloadByNumber.SizeMax, ref writer);
                break;
            case ChainId or Nonce or Gas:
                writer.WriteUInt64(fields.UInt64(value, name));
                break;
            case IsSystemTx:
                writer.WriteUInt64(fields.Flag(value, name) ? 1UL : 0);
                break;
            case V:
                UInt256 v = fields.UInt256(value, name);
                if (!LegacyV.TrySplit(v, out _, out _)) fields.Fail("v: states neither a parity nor a chain id");
                writer.WriteUInt256(v);
                break;
            case YParity:
                ulong parity = fields.UInt64(value, name);
                if (parity > 1) fields.Fail("yParity: neither 0 nor 1");
                writer.WriteUInt64(parity);
                break;
            case AccessList:
                WriteAccessList(ref writer, fields, fields.Items(value, name, TransactionList.CountMax));
                break;
            case AuthorizationList:
                WriteAuthorizations(ref writer, fields, fields.Items(value, name, TransactionList.CountMax));
                break;
            default:
                writer.WriteUInt256(fields.UInt256(value, name));
                break;
        }
    }

    private static void WriteAccessList(ref RlpWriter writer, HexFields fields, JsonElement.ArrayEnumerator items)
    {
        int list = writer.BeginList();
        foreach (JsonElement item in items)
        {
            HexFields entry = new(item, "accessList: ");
            int fieldsOfEntry = writer.BeginList();
            writer.WriteString(entry.Address("address").Bytes);
            int keys = writer.BeginList();
            foreach (JsonElement key in entry.Items("storageKeys", TransactionList.CountMax))
            {
                if (entry.CopyData(key, "storageKeys", Hash32.Size, ref writer) != Hash32.Size)
                    entry.Fail("storageKeys: a key is not 32 bytes long");
            }

            writer.EndList(keys);
            writer.EndList(fieldsOfEntry);
            if (entry.Error is null) continue;
            fields.Fail(entry.Error);
            return;
        }

        writer.EndList(list);
    }

    private static void WriteAuthorizations(ref RlpWriter writer, HexFields fields, JsonElement.ArrayEnumerator items)
    {
        int list = writer.BeginList();
        foreach (JsonElement item in items)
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
