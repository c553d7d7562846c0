using System.Buffers;
using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;
using OpSync.Codec.Secp256k1;

namespace OpSync.Codec.Transactions;

/// <summary>Zero-copy view of a transaction in its block encoding (EIP-2718).</summary>
/// <remarks>
/// Accepts only the canonical encoding, so an accepted transaction round-trips through JSON to the same bytes. Rejects chain IDs
/// above 64 bits, which no OP Stack chain uses. Does not validate execution rules (fees, low s, chain ID): the block hash covers
/// those.
/// </remarks>
public readonly ref partial struct TransactionView
{
    private readonly Fields _fields;

    private TransactionView(ReadOnlySpan<byte> bytes, TransactionType type, Fields fields)
    {
        Bytes = bytes;
        Type = type;
        _fields = fields;
    }

    /// <summary>The kind.</summary>
    public TransactionType Type { get; }

    /// <summary>The bytes it was read from.</summary>
    public ReadOnlySpan<byte> Bytes { get; }

    /// <summary>Chain id; null for a legacy transaction without one and for deposits.</summary>
    public ulong? ChainId => _fields.ChainId;

    /// <summary>Nonce of the sender; 0 for deposits, which carry none.</summary>
    public ulong Nonce => _fields.Nonce;

    /// <summary>Gas price in wei of legacy and access list transactions, else 0.</summary>
    public UInt256 GasPrice => _fields.GasPrice;

    /// <summary>Most wei per gas above the base fee, of the types that have it, else 0.</summary>
    public UInt256 MaxPriorityFeePerGas => _fields.Tip;

    /// <summary>Most wei per gas in all, of the types that have it, else 0.</summary>
    public UInt256 MaxFeePerGas => _fields.MaxFee;

    /// <summary>Gas limit.</summary>
    public ulong Gas => _fields.Gas;

    /// <summary>Receiver: 20 bytes, or none for a creation.</summary>
    public ReadOnlySpan<byte> To => _fields.To;

    /// <summary>Wei to transfer.</summary>
    public UInt256 Value => _fields.Value;

    /// <summary>Call data or init code. For a post-execution transaction, everything after the type byte.</summary>
    public ReadOnlySpan<byte> Input => _fields.Input;

    /// <summary>The access list; empty for types without one.</summary>
    public AccessListReader AccessList => new(_fields.AccessList);

    /// <summary>The authorizations; empty for types without them.</summary>
    public AuthorizationReader Authorizations => new(_fields.Authorizations);

    /// <summary>The contract of the currency that its fees are paid in: 20 bytes, or none for the chain's own.</summary>
    public ReadOnlySpan<byte> FeeCurrency => _fields.FeeCurrency;

    /// <summary>Recovery id of the signature, 0 or 1. 0 for deposits.</summary>
    public byte YParity => _fields.YParity;

    /// <summary>First half of the signature; 0 for deposits.</summary>
    public UInt256 R => _fields.R;

    /// <summary>Second half of the signature; 0 for deposits.</summary>
    public UInt256 S => _fields.S;

    /// <summary>What makes a deposit unique; zero for other types.</summary>
    public Hash32 SourceHash => _fields.SourceHash;

    /// <summary>Wei that a deposit creates; null where it states none. Zero and none are the same bytes.</summary>
    public UInt256? Mint => _fields.Mint;

    /// <summary>True for a deposit that uses no gas of the block: none since Regolith.</summary>
    public bool IsSystemTransaction => _fields.IsSystem;

    /// <summary>The value v of a legacy signature: parity and chain id (EIP-155).</summary>
    public UInt256 V => Type == TransactionType.Legacy ? LegacyV.Join(ChainId, YParity) : YParity;

    /// <summary>Checks the encoding and gives a view of it.</summary>
    /// <param name="bytes">The transaction. It must outlive the view.</param>
    /// <param name="transaction">The view.</param>
    /// <returns>False for what is not exactly one canonical transaction of a known <see cref="TransactionType"/>.</returns>
    public static bool TryRead(ReadOnlySpan<byte> bytes, out TransactionView transaction)
    {
        transaction = default;
        if (bytes.IsEmpty) return false;

        bool isLegacy = bytes[0] >= 0xc0;
        TransactionType type = isLegacy ? TransactionType.Legacy : (TransactionType)bytes[0];
        RlpReader outer = new(isLegacy ? bytes : bytes[1..]);
        if (!outer.TryReadList(out RlpReader list) || !outer.IsEnd) return false;
        Fields fields = default;
        switch (type)
        {
            case TransactionType.Legacy when isLegacy && fields.TryReadLegacy(ref list) && list.IsEnd:
            case TransactionType.AccessList or TransactionType.DynamicFee or TransactionType.SetCode
                or TransactionType.FeeCurrency when fields.TryReadTyped(ref list, type) && list.IsEnd:
            case TransactionType.Deposit when fields.TryReadDeposit(ref list) && list.IsEnd:
                break;
            case TransactionType.PostExecution:
                fields.Input = bytes[1..];
                break;
            default:
                return false;
        }

        transaction = new TransactionView(bytes, type, fields);
        return true;
    }

    /// <summary>Wei per gas that it pays in a block; 0 for deposits.</summary>
    /// <param name="baseFee">Base fee of the block; in the currency of its fees where that is another.</param>
    public UInt256 PriceAt(in UInt256 baseFee)
    {
        if (Type is not (TransactionType.DynamicFee or TransactionType.SetCode or TransactionType.FeeCurrency)) return GasPrice;
        UInt256 wanted = UInt256.AddSaturated(baseFee, MaxPriorityFeePerGas);
        return wanted.CompareTo(MaxFeePerGas) < 0 ? wanted : MaxFeePerGas;
    }

    /// <summary>The transaction hash.</summary>
    public Hash32 ComputeHash() => Keccak256.Hash(Bytes);

    /// <summary>The hash that the sender signed; of no meaning for deposits.</summary>
    public Hash32 ComputeSigningHash()
    {
        // Type byte and list header in front; for EIP-155 the chain id and two empty strings behind.
        const int frame = 1 + RlpWriter.HeaderSizeMax + 2 + sizeof(ulong) + 2;
        byte[] buffer = ArrayPool<byte>.Shared.Rent(_fields.Unsigned.Length + frame);
        try
        {
            bool isTyped = Type != TransactionType.Legacy;
            int suffix = !isTyped && ChainId is { } id ? RlpWriter.UInt64Size(id) + 2 : 0;
            if (isTyped) buffer[0] = (byte)Type;
            int start = isTyped ? 1 : 0;
            RlpWriter writer = new(buffer.AsSpan(start));
            writer.WriteListHeader(_fields.Unsigned.Length + suffix);
            writer.WriteRaw(_fields.Unsigned);
            if (suffix > 0)
            {
                writer.WriteUInt64(ChainId!.Value);
                writer.WriteUInt64(0);
                writer.WriteUInt64(0);
            }

            return Keccak256.Hash(buffer.AsSpan(0, start + writer.Written));
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    /// <summary>
    /// The sender: stated by a deposit, the zero address for a post-execution transaction, else recovered from the signature.
    /// </summary>
    /// <returns>False where no account can have made the signature.</returns>
    public bool TryGetSender(out Address sender)
    {
        if (Type == TransactionType.Deposit)
        {
            sender = _fields.From;
            return true;
        }

        if (Type == TransactionType.PostExecution)
        {
            sender = default;
            return true;
        }

        Span<byte> signature = stackalloc byte[Secp256k1Ecdsa.SignatureSize];
        R.WriteBigEndian(signature);
        S.WriteBigEndian(signature[UInt256.Size..]);
        signature[^1] = YParity;
        return Secp256k1Ecdsa.TryRecoverAddress(ComputeSigningHash().Bytes, signature, out sender);
    }
}
