using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.Contracts.StateSync;

namespace OpSync.Gateway.Rpc.Methods;

/// <summary>The eth methods that read an account, at blocks whose state is stored or proven by an
/// RPC endpoint (execution-apis, EIP-1186).</summary>
internal sealed class StateMethods(IGrainFactory grains, BlockResolver blocks, StateResolver states)
{
    /// <returns>False if this class does not handle the method.</returns>
    public async Task<bool> TryHandleAsync(RpcCall call)
    {
        Task? handling = call.Method switch
        {
            "eth_getBalance" => HandleAsync(call, [], 1, WriteBalance),
            "eth_getTransactionCount" => HandleAsync(call, [], 1, WriteNonce),
            "eth_getStorageAt" => TryReadSlot(call[1], out byte[] slot)
                ? HandleAsync(call, [slot], 2, WriteValue)
                : throw RpcException.InvalidParameters("parameter 1 must be a storage key of up to 32 bytes in hex (0x...)"),
            "eth_getProof" => HandleAsync(call, ReadSlots(call[1]), 2, static (result, proof) => proof.WriteTo(result)),
            "eth_getCode" => HandleCodeAsync(call),
            _ => null,
        };
        if (handling is null) return false;
        await handling;
        return true;
    }

    private static RpcException Missing() => Unproven(
        "the stored state is damaged (run 'opsync state verify'), and no RPC endpoint of the chain is available");

    private static RpcException Unproven(string why) =>
        RpcException.Server($"this account cannot be proven at this block: {why}");

    private async Task HandleAsync(RpcCall call, byte[][] slots, int block, Action<Utf8JsonWriter, AccountProof> write) =>
        write(call.Result, (await ProveAsync(call, slots, block)).Proof);

    private async Task HandleCodeAsync(RpcCall call)
    {
        (AccountProof proof, Dictionary<Hash32, byte[]> known) = await ProveAsync(call, [], 1, withCode: true);
        byte[] code = [];
        if (proof.Account is { HasCode: true } account)
        {
            code = known.GetValueOrDefault(account.CodeHash)
                ?? await grains.GetStateReader(call.Chain.ChainId).GetCode(account.CodeHash) ?? [];
            if (Keccak256.Hash(code) != account.CodeHash) throw Missing();
        }

        call.Result.WriteDataValue(code);
    }

    /// <summary>
    /// Reads an account and some of its slots, and verifies the proof against the state root as a caller would.
    /// </summary>
    private async Task<(AccountProof Proof, Dictionary<Hash32, byte[]> Known)> ProveAsync(
        RpcCall call, byte[][] slots, int block, bool withCode = false)
    {
        if (call[0].ValueKind != JsonValueKind.String || !Address.TryParse(call[0].GetString(), out Address address))
            throw RpcException.InvalidParameters("parameter 0 must be an address of 20 bytes in hex (0x...)");
        using IDisposable lease = await blocks.EnterAsync(call, "concurrent block and state reads");
        StoredState state = await states.FindAsync(call, block);
        ProofQuery query = new(state.Root, address.Bytes.ToArray(), slots, state.Block.Hash, withCode);
        if (await grains.GetStateReader(call.Chain.ChainId).Prove(query) is not { } found) throw Missing();
        if (found.Problem.Length > 0) throw Unproven(found.Problem);
        Dictionary<Hash32, byte[]> known = [];
        foreach (byte[] node in found.Nodes) known[Keccak256.Hash(node)] = node;
        AccountProof proof = new(state.Root, address, [.. slots.Select(static s => (ReadOnlyMemory<byte>)s)]);
        return proof.TryAdvanceAll(known) ? (proof, known) : throw Missing();
    }

    private static byte[][] ReadSlots(JsonElement keys)
    {
        if (keys.ValueKind != JsonValueKind.Array)
            throw RpcException.InvalidParameters("parameter 1 must be a list of storage keys");
        if (keys.GetArrayLength() > ProofQuery.SlotsMax)
        {
            throw RpcException.InvalidParameters(
                $"parameter 1 has more than {ProofQuery.SlotsMax} storage keys: split them across several calls");
        }

        byte[][] slots = new byte[keys.GetArrayLength()][];
        for (int i = 0; i < slots.Length; i++)
        {
            if (!TryReadSlot(keys[i], out slots[i]))
                throw RpcException.InvalidParameters($"storage key {i} must be at most 32 bytes in hex (0x...)");
        }

        return slots;
    }

    /// <summary>
    /// Parses a storage key as geth does: the 0x prefix is optional, any number of digits is allowed, and a full-length key keeps
    /// its leading zeros.
    /// </summary>
    private static bool TryReadSlot(JsonElement key, out byte[] slot)
    {
        slot = [];
        if (key.ValueKind != JsonValueKind.String || key.GetString() is not { } text) return false;
        string digits = text.StartsWith("0x", StringComparison.OrdinalIgnoreCase) ? text[2..] : text;
        if (digits.Length % 2 != 0) digits = "0" + digits;
        if (digits.Length > 2 * Hash32.Size || !digits.All(char.IsAsciiHexDigit)) return false;
        slot = Convert.FromHexString(digits);
        return true;
    }

    private static void WriteBalance(Utf8JsonWriter result, AccountProof proof) =>
        result.WriteStringValue(HexJson.Quantity(proof.Account?.Balance ?? default));

    private static void WriteNonce(Utf8JsonWriter result, AccountProof proof) =>
        result.WriteQuantityValue(proof.Account?.Nonce ?? 0);

    /// <summary>Writes the value of the single slot, zero-padded to 32 bytes.</summary>
    private static void WriteValue(Utf8JsonWriter result, AccountProof proof)
    {
        Span<byte> word = stackalloc byte[UInt256.Size];
        proof.ValueAt(0).WriteBigEndian(word);
        result.WriteDataValue(word);
    }
}
