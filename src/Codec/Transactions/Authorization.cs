using OpSync.Codec.Primitives;

namespace OpSync.Codec.Transactions;

/// <summary>
/// One authorization of a set-code transaction (EIP-7702). An entry with an invalid signature is legal and has no effect.
/// </summary>
/// <param name="ChainId">The chain ID, or 0 for all chains.</param>
/// <param name="Address">The address whose code the account delegates to.</param>
/// <param name="Nonce">Nonce of the account.</param>
/// <param name="YParity">Recovery ID of the signature.</param>
/// <param name="R">The signature's r.</param>
/// <param name="S">The signature's s.</param>
public readonly record struct Authorization(UInt256 ChainId, Address Address, ulong Nonce, byte YParity, UInt256 R, UInt256 S);
