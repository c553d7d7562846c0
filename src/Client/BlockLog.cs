using System.Text.Json;

namespace OpSync.Client;

/// <summary>A log that a contract emitted. Addresses, topics and hashes are 0x and lowercase hexadecimal digits.</summary>
/// <param name="Address">The contract's address.</param>
/// <param name="Topics">Up to 4 topics. For a Solidity event, the first is the hash of its signature.</param>
/// <param name="Data">The ABI-encoded arguments that are not indexed.</param>
/// <param name="TransactionHash">The hash of the transaction that emitted the log.</param>
/// <param name="TransactionIndex">The position of that transaction in its block.</param>
/// <param name="LogIndex">The position among all logs of the block, including those that the filter omits.</param>
/// <param name="Json">The log as in <c>eth_getLogs</c>. It stays valid after the enumeration continues.</param>
public sealed record BlockLog(
    string Address, IReadOnlyList<string> Topics, ReadOnlyMemory<byte> Data, string TransactionHash, int TransactionIndex,
    int LogIndex, JsonElement Json);
