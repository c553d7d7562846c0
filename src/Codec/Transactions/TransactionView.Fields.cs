using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;

namespace OpSync.Codec.Transactions;

/// <content>Reads the fields in the order of each type.</content>
public readonly ref partial struct TransactionView
{
    private ref struct Fields
    {
        /// <summary>The encoded list items that the signature covers.</summary>
        public ReadOnlySpan<byte> Unsigned;

        public ulong? ChainId;
        public ulong Nonce;
        public UInt256 GasPrice;
        public UInt256 Tip;
        public UInt256 MaxFee;
        public ulong Gas;
        public ReadOnlySpan<byte> To;
        public UInt256 Value;
        public ReadOnlySpan<byte> Input;
        public ReadOnlySpan<byte> AccessList;
        public ReadOnlySpan<byte> Authorizations;
        public ReadOnlySpan<byte> FeeCurrency;
        public byte YParity;
        public UInt256 R;
        public UInt256 S;
        public Hash32 SourceHash;
        public Address From;
        public UInt256? Mint;
        public bool IsSystem;

        public bool TryReadLegacy(ref RlpReader list)
        {
            ReadOnlySpan<byte> all = list.Rest;
            if (!list.TryReadUInt64(out Nonce)
                || !list.TryReadUInt256(out GasPrice)
                || !list.TryReadUInt64(out Gas)
                || !TryReadTo(ref list, mayCreate: true)
                || !list.TryReadUInt256(out Value)
                || !list.TryReadString(out Input))
            {
                return false;
            }

            Unsigned = all[..^list.Rest.Length];
            return list.TryReadUInt256(out UInt256 v) && LegacyV.TrySplit(v, out ChainId, out YParity)
                && TryReadSignature(ref list);
        }

        public bool TryReadTyped(ref RlpReader list, TransactionType type)
        {
            ReadOnlySpan<byte> all = list.Rest;
            if (!list.TryReadUInt64(out ulong chainId)
                || !list.TryReadUInt64(out Nonce)
                || !TryReadFees(ref list, type)
                || !list.TryReadUInt64(out Gas)
                || !TryReadTo(ref list, mayCreate: type != TransactionType.SetCode)
                || !list.TryReadUInt256(out Value)
                || !list.TryReadString(out Input)
                || !TryReadItems(ref list, out AccessList) || !AccessListReader.IsWellFormed(AccessList)
                || (type == TransactionType.FeeCurrency
                    && (!list.TryReadString(out FeeCurrency, Address.Size) || FeeCurrency.Length is not (0 or Address.Size)))
                || (type == TransactionType.SetCode
                    && (!TryReadItems(ref list, out Authorizations) || !AuthorizationReader.IsWellFormed(Authorizations))))
            {
                return false;
            }

            ChainId = chainId;
            Unsigned = all[..^list.Rest.Length];
            bool hasParity = list.TryReadUInt64(out ulong parity) && parity <= 1;
            YParity = (byte)(parity & 1);
            return hasParity && TryReadSignature(ref list);
        }

        public bool TryReadDeposit(ref RlpReader list)
        {
            if (!list.TryReadString(out ReadOnlySpan<byte> source, Hash32.Size) || source.Length != Hash32.Size
                || !list.TryReadString(out ReadOnlySpan<byte> from, Address.Size) || from.Length != Address.Size
                || !TryReadTo(ref list, mayCreate: true)
                || !list.TryReadUInt256(out UInt256 mint)
                || !list.TryReadUInt256(out Value)
                || !list.TryReadUInt64(out Gas)
                || !list.TryReadUInt64(out ulong isSystem) || isSystem > 1
                || !list.TryReadString(out Input))
            {
                return false;
            }

            SourceHash = new Hash32(source);
            From = new Address(from);
            Mint = mint == 0 ? null : mint;
            IsSystem = isSystem == 1;
            return true;
        }

        private bool TryReadSignature(ref RlpReader list) => list.TryReadUInt256(out R) && list.TryReadUInt256(out S);

        private bool TryReadFees(ref RlpReader list, TransactionType type) => type == TransactionType.AccessList
            ? list.TryReadUInt256(out GasPrice)
            : list.TryReadUInt256(out Tip) && list.TryReadUInt256(out MaxFee);

        private bool TryReadTo(ref RlpReader list, bool mayCreate) =>
            list.TryReadString(out To, Address.Size) && (To.Length == Address.Size || (mayCreate && To.IsEmpty));

        private static bool TryReadItems(scoped ref RlpReader list, out ReadOnlySpan<byte> items)
        {
            bool isList = list.TryReadList(out RlpReader inner);
            items = inner.Rest;
            return isList;
        }
    }
}
