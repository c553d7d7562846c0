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
using OpSync.Modules.Fleet.Calls;
using OpSync.Modules.Fleet.Driving;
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
    public async Task<string?> FetchAsync(Uri url, JwtSecret? secret, ulong number, CancellationToken cancellationToken)
    {
        NodeRpc node = new(rpc, new NodeAddress(chain.ChainId, NodeKind.Engine, url, secret), time, cancellationToken);
        (JsonElement block, NodeRpcResponse? error) = await node.CallAsync("eth_getBlockByNumber", $"[\"0x{number:x}\",true]");
        if (error is not null)
        {
            return error.Status == NodeStatusCode.Lacking
                ? $"does not have block {number}"
                : $"failed to return block {number} ({error.Text})";
        }

        BlockEndpoint endpoint = new(url, PeerPreference.Usual, []) { JwtSecret = secret };
        RpcSyncClient client = new(rpc, endpoint, new ReloadableOptions<ChainSpec>(chain), new RpcEndpointLimits(), time);
        RpcBlockDecoder decoder = new(client, chain, [block], this);
        (PooledResponse? wire, CallProblem? problem) = await decoder.DecodeAsync(block, cancellationToken);
        using PooledResponse? disposed = wire;
        if (problem is not null) return $"returned a block {number} that OpSync cannot decode: {problem.Text}";
        bool isValid = new GetBlockRequest(number).Check(wire!.Memory.Span, chain).Value is not null;
        return isValid ? null : $"returned a block {number} that fails verification";
    }

    /// <summary>Requests a block from a libp2p peer. Returns the reason for a failure, or null.</summary>
    public async Task<string?> FetchAsync(Multiaddr peer, ulong number, CancellationToken cancellationToken)
    {
        // A temporary identity, because a second connection with the service's identity could replace the service's own.
        using PeerIdentity identity = PeerIdentity.Create(KeyType.Secp256k1);
        await using Swarm swarm = new(new SwarmOptions(), identity, NullLogger.Instance, time);
        DialResult dial = await swarm.DialAsync(peer.PeerId, [peer], cancellationToken);
        if (!dial.IsConnected) return "is unreachable";

        GetBlockRequest request = new(number);
        ExchangeResult result = await Exchange.RequestAsync(
            swarm, peer.PeerId!, request.ProtocolsOf(chain.ChainId), request.Write(), new ExchangeLimits(), cancellationToken);
        if (result.Outcome == ExchangeOutcome.Unsupported) return OnlyGossips;
        if (!result.IsOk) return $"failed to return block {number}";
        using PooledResponse response = result.Response;
        return request.Check(response.Memory.Span, chain).Value is null ? $"has no valid block {number}" : null;
    }
}
