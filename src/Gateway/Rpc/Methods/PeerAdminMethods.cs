using System.Net;
using System.Text.Json;
using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Gateway.Endpoints;
using OpSync.Gateway.Problems;

namespace OpSync.Gateway.Rpc.Methods;

/// <summary>
/// The mutating opp2p methods, for administrators (op-node/p2p/rpc_server.go). They are equivalent to the <c>/v1/peers</c>
/// routes. A peer must be known to the chain, except to block or connect it. Addresses and subnets are blocked on all silos.
/// </summary>
internal sealed class PeerAdminMethods(IGrainFactory grains, GatewaySettings settings, TimeProvider time)
{
    private static readonly TimeSpan PollFirst = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan PollMax = TimeSpan.FromMilliseconds(500);

    /// <returns>False if this class does not handle the method.</returns>
    public async Task<bool> TryHandleAsync(RpcCall call)
    {
        Func<Task>? change = call.Method switch
        {
            "opp2p_blockPeer" or "opp2p_unblockPeer" or "opp2p_protectPeer" or "opp2p_unprotectPeer" or "opp2p_disconnectPeer" =>
                () => ChangeAsync(call, Text(call)),
            "opp2p_connectPeer" => () => ConnectAsync(call, Text(call)),
            "opp2p_blockAddr" => () => BlockAsync(AddressOf(call)),
            "opp2p_unblockAddr" => () => UnblockAsync(AddressOf(call)),
            "opp2p_blockSubnet" => () => BlockAsync(SubnetOf(call)),
            "opp2p_unblockSubnet" => () => UnblockAsync(SubnetOf(call)),
            _ => null,
        };
        if (change is null) return false;
        if (!await call.Caller.MayChange(call.Method)) throw RpcException.Unauthorized(call.Method);
        try
        {
            await change();
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            throw new RpcException(RpcError.Internal with { Message = $"The service is unavailable. {Problem.OutcomeUnknown}" });
        }

        call.Result.WriteNullValue();
        return true;
    }

    private static string Text(RpcCall call) => call[0] is { ValueKind: JsonValueKind.String } value ? value.GetString()! : "";

    private static IPNetwork AddressOf(RpcCall call) => NetworkJson.TryReadAddress(call[0], out IPNetwork address)
        ? address
        : throw RpcException.InvalidParameters("parameter 0 must be an IP address, such as \"192.0.2.7\" or \"2001:db8::7\"");

    private static IPNetwork SubnetOf(RpcCall call) => NetworkJson.TryReadSubnet(call[0], out IPNetwork subnet)
        ? subnet : throw RpcException.InvalidParameters(
            "parameter 0 must be a subnet, such as {\"IP\": \"192.0.2.0\", \"Mask\": \"////AA==\"}, "
            + "with a contiguous mask of 4 or 16 bytes in base64");

    private async Task BlockAsync(IPNetwork network)
    {
        if (await grains.GetCluster().BlockNetwork(NetworkText.Write(network), null) != BlockVerdict.Done)
        {
            throw RpcException.Server("the blocklist is full; "
                + "unblock some entries, or block a subnet instead of its addresses");
        }
    }

    /// <summary>Unblocks a network. As in op-node, it is not an error if the network was not blocked.</summary>
    private async Task UnblockAsync(IPNetwork network) => await grains.GetCluster().UnblockNetwork(NetworkText.Write(network));

    private async Task ChangeAsync(RpcCall call, string id)
    {
        if (!PeerAddress.IsPeerId(id)) throw RpcException.InvalidParameters("parameter 0 must be a base58 peer ID");
        IPeerGrain peer = grains.GetPeer(id);
        if (call.Method == "opp2p_blockPeer")
        {
            await peer.Block(null);
            return;
        }

        if (!await PeerEndpoints.IsKnownAsync(id, [call.Chain.ChainId], grains))
            throw RpcException.Server("unknown peer: it is neither a peer of this chain nor blocked");
        switch (call.Method)
        {
            case "opp2p_unblockPeer":
                await peer.Unblock();
                break;
            case "opp2p_protectPeer":
                await peer.Protect(true);
                break;
            case "opp2p_unprotectPeer":
                await peer.Protect(false);
                break;
            default:
                if (!await PeerEndpoints.ForgetAsync(id, settings.Chains, grains))
                    throw RpcException.Server("this peer is in the configuration; remove it there");
                break;
        }
    }

    private async Task ConnectAsync(RpcCall call, string address)
    {
        if (PeerAddress.PeerIdOf(address) is not { } id)
        {
            throw RpcException.InvalidParameters(
                "parameter 0 must be a TCP multiaddr that ends in a peer ID: /ip4/10.0.0.7/tcp/9222/p2p/16Uiu2HA...");
        }

        PeerReport report = await grains.GetChain(call.Chain.ChainId)
            .AddPeer(id, [PeerAddress.Clean(address)], configured: false);
        long start = time.GetTimestamp();
        for (TimeSpan delay = PollFirst; !report.Connected; delay = new Backoff(PollFirst, PollMax).Next(delay))
        {
            if (time.GetElapsedTime(start) >= settings.RpcLimits.ConnectTimeout)
            {
                throw RpcException.Server(
                    $"the peer was added but is not connected yet; OpSync keeps dialing it: {report.Problem}");
            }

            await Task.Delay(delay, time, call.Caller.Aborted);
            report = await grains.GetPeer(id).GetReport();
        }
    }
}
