namespace OpSync.Codec.Json;

/// <summary>The fields of a JSON transaction that its encoding needs. Each JSON name is the member's in camel case.</summary>
internal enum TransactionField
{
    Type,
    ChainId,
    Nonce,
    GasPrice,
    MaxPriorityFeePerGas,
    MaxFeePerGas,
    Gas,
    To,
    Value,
    Input,
    AccessList,
    AuthorizationList,
    FeeCurrency,
    V,
    YParity,
    R,
    S,
    SourceHash,
    From,
    Mint,
    IsSystemTx,
}
