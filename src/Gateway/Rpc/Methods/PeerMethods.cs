using System.Net;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Rpc.Methods;

/// <summary>
/// The namespace opp2p, over the peers and the silos of the cluster (op-node/p2p/rpc_server.go). Fields without a meaning here
/// have their zero values.
/// </summary>
internal sealed class PeerMethods(
    IGrainFactory grains, GrainReportReader reports, GatewaySettings settings, TimeProvider time, PeerAdminMethods changes)
{
    private static readonly string[] TopicFields =
        [.. BlockTopic.Versions.Select(static v => v == PayloadVersion.V1 ? "blocksTopic" : $"blocksTopic{v}")];

    private readonly PerChainCache<HeadsReport> _heads = new(chainId => grains.GetHeads(chainId).GetReport(), time);
    private readonly PerChainCache<PeerReport[]> _peers = new(
        chainId => ReadAsync(grains, reports, chainId, settings.RpcLimits.ReportsMax), time);
    private readonly PerChainCache<BlockedEntry[]> _blockedEntries = new(
        async _ => (await grains.GetCluster().List()).Entries, time);
    private readonly PerChainCache<SiloPresence[]> _silos = new(async _ => (await grains.GetCluster().GetSilos()).Silos, time);

    /// <returns>False if this class does not handle the method.</returns>
    public async Task<bool> TryHandleAsync(RpcCall call)
    {
        switch (call.Method)
        {
            case "opp2p_self":
                // With several silos, always return the same one while it is running.
                if (await _silos.GetAsync(call.Chain.ChainId) is not [{ } first, ..])
                    throw RpcException.Server("no silo has registered yet; try again in a second");
                PeerInfo.Of(first, call.Chain.ChainId).WriteTo(call.Result);
                return true;
            case "net_peerCount":
                call.Result.WriteQuantityValue((ulong)(await _peers.GetAsync(call.Chain.ChainId)).Count(p => p.Connected));
                return true;
            case "opp2p_peers":
                if (call[0].ValueKind is not (JsonValueKind.True or JsonValueKind.False))
                    throw RpcException.InvalidParameters("parameter 0 must be true (connected only) or false");
                WritePeers(
                    call, await _peers.GetAsync(call.Chain.ChainId),
                    await _blockedEntries.GetAsync(call.Chain.ChainId), call[0].GetBoolean());
                return true;
            case "opp2p_peerStats":
                await WriteStatsAsync(call);
                return true;
            case "opp2p_listBlockedPeers":
                call.Result.WriteStartArray();
                foreach (PeerReport peer in (await _peers.GetAsync(call.Chain.ChainId)).Where(p => p.Blocked))
                    call.Result.WriteStringValue(peer.PeerId);
                call.Result.WriteEndArray();
                return true;
            case "opp2p_listBlockedAddrs":
                call.Result.WriteStartArray();
                WriteAddresses(call.Result, await _blockedEntries.GetAsync(call.Chain.ChainId), ofPeers: false);
                call.Result.WriteEndArray();
                return true;
            case "opp2p_listBlockedSubnets":
                call.Result.WriteStartArray();
                WriteSubnets(call.Result, await _blockedEntries.GetAsync(call.Chain.ChainId));
                call.Result.WriteEndArray();
                return true;
            case "opp2p_discoveryTable":
                await WriteDiscoveryTableAsync(call);
                return true;
            default:
                return await changes.TryHandleAsync(call);
        }
    }

    private async Task WriteStatsAsync(RpcCall call)
    {
        PeerReport[] peers = await _peers.GetAsync(call.Chain.ChainId);
        int[] subscribers = (await _heads.GetAsync(call.Chain.ChainId)).Gossip?.Peers.Subscribers ?? [];
        string[] table = await FindDiscoveryTableAsync(call) ?? [];
        call.Result.WriteStartObject();
        call.Result.WriteNumber("connected"u8, peers.Count(p => p.Connected));
        call.Result.WriteNumber("table"u8, table.Length);
        for (int i = 0; i < TopicFields.Length; i++) call.Result.WriteNumber(TopicFields[i], subscribers.ElementAtOrDefault(i));
        call.Result.WriteNumber("banned"u8, peers.Count(p => p.BannedUntil is not null));
        call.Result.WriteNumber("known"u8, peers.Length);
        call.Result.WriteEndObject();
    }

    private async Task WriteDiscoveryTableAsync(RpcCall call)
    {
        string[] table = await FindDiscoveryTableAsync(call)
            ?? throw RpcException.Server("discovery disabled");   // op-node's error message
        call.Result.WriteStartArray();
        foreach (string record in table) call.Result.WriteStringValue(record);
        call.Result.WriteEndArray();
    }

    private async Task<string[]?> FindDiscoveryTableAsync(RpcCall call) =>
        (await _silos.GetAsync(call.Chain.ChainId)).FirstOrDefault(static s => s.DiscoveryTable is not null)?.DiscoveryTable;

    /// <summary>
    /// Returns a chain's peers, excluding the cluster's own silos even if they are configured as peers of each other.
    /// </summary>
    private static async Task<PeerReport[]> ReadAsync(
        IGrainFactory grains, GrainReportReader reports, ulong chainId, int countMax)
    {
        ChainReport chain = await grains.GetChain(chainId).GetReport();
        return await Task.WhenAll(chain.PeerIds.Except(chain.SiloPeerIds).Take(countMax).Select(reports.OfPeerAsync));
    }

    private static void WritePeers(RpcCall call, PeerReport[] peers, BlockedEntry[] blockedEntries, bool connectedOnly)
    {
        Utf8JsonWriter result = call.Result;
        result.WriteStartObject();
        result.WriteNumber("totalConnected"u8, peers.Count(p => p.Connected));
        result.WriteStartObject("peers"u8);
        foreach (PeerReport peer in peers.Where(p => p.Connected || !connectedOnly))
        {
            result.WritePropertyName(peer.PeerId);
            PeerInfo.Of(peer, call.Chain.ChainId).WriteTo(result);
        }

        result.WriteEndObject();
        result.WriteStartArray("bannedPeers"u8);
        foreach (PeerReport peer in peers.Where(p => p.BannedUntil is not null)) result.WriteStringValue(peer.PeerId);
        result.WriteEndArray();
        result.WriteStartArray("bannedIPS"u8);
        WriteAddresses(result, blockedEntries, ofPeers: true);
        result.WriteEndArray();
        result.WriteStartArray("bannedSubnets"u8);
        WriteSubnets(result, blockedEntries);
        result.WriteEndArray();
        result.WriteEndObject();
    }

    private static void WriteAddresses(Utf8JsonWriter result, BlockedEntry[] blockedEntries, bool ofPeers)
    {
        IEnumerable<string> addresses = Networks(blockedEntries).Where(NetworkText.IsAddress).Select(NetworkText.Write);
        if (ofPeers) addresses = addresses.Concat(blockedEntries.SelectMany(k => k.From)).Distinct();
        foreach (string address in addresses) result.WriteStringValue(address);
    }

    private static void WriteSubnets(Utf8JsonWriter result, BlockedEntry[] blockedEntries)
    {
        foreach (IPNetwork network in Networks(blockedEntries).Where(n => !NetworkText.IsAddress(n)))
            NetworkJson.WriteSubnet(result, network);
    }

    private static IEnumerable<IPNetwork> Networks(BlockedEntry[] blockedEntries)
    {
        foreach (BlockedEntry entry in blockedEntries)
        {
            if (!entry.IsPeer && NetworkText.TryParse(entry.Subject, out IPNetwork network)) yield return network;
        }
    }
}
