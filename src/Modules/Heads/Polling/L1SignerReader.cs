using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Silo.Http;
using OpSync.Sync.Chains;

namespace OpSync.Modules.Heads.Polling;

/// <summary>Reads a chain's block signer from its <c>SystemConfig</c> contract on L1. The L1 endpoint is trusted.</summary>
internal static class L1SignerReader
{
    /// <summary>Storage slot of the signer: keccak256("systemconfig.unsafeblocksigner") (op-node/node/runcfg).</summary>
    private const string Slot = "0x65a7ed542fb37fe237fdfbdd70b31598523fe5b32879e307bae27a0bd9581c08";

    /// <summary>
    /// Maximum age of the endpoint's latest block. A node that is syncing or has stalled may still hold a previous signer.
    /// </summary>
    private static readonly TimeSpan HeadAgeMax = TimeSpan.FromMinutes(15);

    public static async Task<(SignerUpdate Update, CallProblem? Problem)> ReadAsync(
        JsonRpcClient client, Uri l1, Address systemConfig, TimeProvider time, CancellationToken cancellationToken)
    {
        SourceEndpoint endpoint = new(l1, SourceKind.Execution, []);
        (JsonElement head, CallProblem? problem) = await client.CallAsync(
            endpoint, "eth_getBlockByNumber", "[\"latest\",false]", JsonValueKind.Object, cancellationToken)
            .ConfigureAwait(false);
        if (problem is not null) return Fail(problem);
        if (head.Member("number").Number() is not { } number || head.Member("timestamp").Number() is not { } timestamp)
        {
            return Fail(new CallProblem("the latest L1 block has no number or no timestamp"));
        }

        if (time.GetUtcNow().ToUnixTimeSeconds() - (double)timestamp > HeadAgeMax.TotalSeconds)
        {
            return Fail(new CallProblem(
                $"the latest L1 block is more than {HeadAgeMax.TotalMinutes:0} minutes old: check that chains[].l1 is synced"));
        }

        // Read at that height, because a load balancer may send this call to a node that is further behind.
        (JsonElement result, problem) = await client.CallAsync(
            endpoint, "eth_getStorageAt", $"[\"{systemConfig}\",\"{Slot}\",\"0x{number:x}\"]", JsonValueKind.String,
            cancellationToken).ConfigureAwait(false);
        if (problem is not null) return Fail(problem);
        DateTimeOffset l1Time = DateTimeOffset.FromUnixTimeSeconds((long)Math.Min(timestamp, RollupConfig.TimeMax));
        if (TryRead(result.GetString(), out Address signer)) return (new SignerUpdate(signer.ToString(), L1Time: l1Time), null);
        return Fail(new CallProblem(
            $"the contract {systemConfig} holds no signer: check that chains[].l1 is the L1 of this chain"));
    }

    private static (SignerUpdate, CallProblem) Fail(CallProblem problem) => (new SignerUpdate(null, problem.Text), problem);

    /// <summary>The low 20 bytes of a storage slot. Some endpoints leave out its leading zeros.</summary>
    private static bool TryRead(string? text, out Address signer)
    {
        signer = default;
        string digits = text is { Length: > 2 }
            && text.StartsWith("0x", StringComparison.OrdinalIgnoreCase) ? text[2..].PadLeft(2 * Hash32.Size, '0') : "";
        if (!Hash32.TryParse("0x" + digits, out Hash32 slot)) return false;
        signer = new Address(slot.Bytes[(Hash32.Size - Address.Size)..]);
        return signer != default && slot.Bytes[..(Hash32.Size - Address.Size)].IndexOfAnyExcept((byte)0) < 0;
    }
}
