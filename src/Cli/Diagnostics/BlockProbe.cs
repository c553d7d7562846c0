using System.Text.Json;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Contracts;
using OpSync.Contracts.Fetching;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Protocols.RequestResponse;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Fetching;
using OpSync.Silo.Http;
using OpSync.Sync.Peers;

namespace OpSync.Cli.Diagnostics;

/// <summary>Fetches one block from a data source and verifies its hash, as the service does when it backfills.</summary>
internal sealed class BlockProbe(ChainSpec chain, JsonRpcClient rpc, TimeProvider time) : IReadBudget
{
    /// <summary>The failure of a peer that supports no protocol for requesting blocks.</summary>
    public const string OnlyGossips = "only gossips";

    /// <summary>No budget is needed for single blocks.</summary>
    ValueTask IReadBudget.ExtendAsync(int moreBytes, CancellationToken cancellationToken) => ValueTask.CompletedTask;

    /// <summary>Requests a block by JSON-RPC. Returns the reason for a failure, or null.</summary>
    public async Task<ProbeFailure?> FetchAsync(Uri url, JwtSecret? secret, ulong number, CancellationToken cancellationToken)
    {
        BlockEndpoint endpoint = new(url, PeerPreference.Usual, []) { JwtSecret = secret };
        RpcSyncClient client = new(rpc, endpoint, new ReloadableOptions<ChainSpec>(chain), new RpcEndpointLimits(), time);
        using RpcBlocks response = await client.GetAsync(number, 1, isFull: true, this, cancellationToken);
        JsonElement block = default;
        if ((response.Problem ?? response.Read(0, out block)) is { } failure)
        {
            return FetchOutcomes.ErrorOf(failure) is { } error
                ? new ProbeFailure($"failed to return block {number}: {error.Text}", error.Advice)
                : new ProbeFailure($"does not have block {number}");
        }

        RpcBlockDecoder decoder = new(client, chain, [block], this);
        (PooledResponse? wire, CallProblem? problem) = await decoder.DecodeAsync(block, cancellationToken);
        using PooledResponse? disposed = wire;
        if (problem is not null) return new ProbeFailure($"returned a block {number} that OpSync cannot decode: {problem.Text}");
        bool isValid = new GetBlockRequest(number).Check(wire!.Memory.Span, chain).Value is not null;
        return isValid ? null : new ProbeFailure($"returned a block {number} that fails verification");
    }

    /// <summary>Requests a block from a libp2p peer. Returns the reason for a failure, or null.</summary>
    public async Task<ProbeFailure?> FetchAsync(Multiaddr peer, ulong number, CancellationToken cancellationToken)
    {
        // A temporary identity, because a second connection with the service's identity could replace the service's own.
        using PeerIdentity identity = PeerIdentity.Create(KeyType.Secp256k1);
        await using Swarm swarm = new(new SwarmOptions(), identity, NullLogger.Instance, time);
        DialResult dial = await swarm.DialAsync(peer.PeerId, [peer], cancellationToken);
        if (!dial.IsConnected) return new ProbeFailure("is unreachable");

        GetBlockRequest request = new(number);
        ExchangeResult result = await Exchange.RequestAsync(
            swarm, peer.PeerId!, request.ProtocolsOf(chain.ChainId), request.Write(), new ExchangeLimits(), cancellationToken);
        if (result.Outcome == ExchangeOutcome.Unsupported) return new ProbeFailure(OnlyGossips);
        if (!result.IsOk) return new ProbeFailure($"failed to return block {number}");
        using PooledResponse response = result.Response;
        bool isValid = request.Check(response.Memory.Span, chain).Value is not null;
        return isValid ? null : new ProbeFailure($"has no valid block {number}");
    }
}

/// <summary>The reason why a data source served no block.</summary>
/// <param name="Text">A phrase that completes a sentence whose subject is the data source.</param>
/// <param name="Advice">The suggested action if the call failed; null if the data source only lacks a valid block.</param>
internal sealed record ProbeFailure(string Text, string? Advice = null);
