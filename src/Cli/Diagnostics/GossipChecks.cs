using System.Net;
using OpSync.Cli.Output;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Devp2p.Discovery;
using OpSync.Hosting.Configuration;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Modules.Heads.Polling;
using OpSync.Silo.Http;
using OpSync.Sync.Chains;

namespace OpSync.Cli.Diagnostics;

/// <summary>Checks that each chain's peers gossip valid blocks. A reachable peer does not prove that.</summary>
internal sealed class GossipChecks(ServiceConfig config, JsonRpcClient rpc, TimeProvider time)
{
    /// <summary>Time to join a mesh and receive a block, in addition to one block time.</summary>
    private static readonly TimeSpan JoinTimeout = TimeSpan.FromSeconds(15);

    /// <summary>Time to discover a peer that gossips. Most discovered peers are full or unreachable.</summary>
    private static readonly TimeSpan DiscoveryTimeout = TimeSpan.FromSeconds(60);

    private bool HasDiscovery => config.Silo.Network.Networks.Count > 0;

    public async Task<IEnumerable<CheckResult>> RunAsync(CancellationToken cancellationToken) =>
        (await Task.WhenAll(config.Chains.Select(chain => CheckAsync(chain, cancellationToken)))).OfType<CheckResult>();

    private async Task<CheckResult?> CheckAsync(ChainConfig chain, CancellationToken cancellationToken)
    {
        if (chain.Following is { IsOn: false } or { Signer: null, L1: null }) return null;
        string about = $"gossip of {chain.Name}";
        Multiaddr[] peers =
            [.. chain.Peers.Select(static p => Multiaddr.TryParse(p.Address, out Multiaddr? a) ? a : null).OfType<Multiaddr>()];
        if (peers.Length == 0 && !HasDiscovery) return null;

        if (await FindSignerAsync(chain.Following, cancellationToken) is not { } signer)
            return CheckResult.Skipped(about, "the signer cannot be read from L1.");
        if (peers.Length == 0) return await CheckDiscoveryAsync(chain, signer, about, cancellationToken);

        TimeSpan timeout = JoinTimeout + TimeSpan.FromMilliseconds((long)chain.Spec.BlockTimes[^1].Milliseconds);
        (bool? hasBlock, string text) =
            await new GossipProbe(chain.Spec, signer, time).RunAsync(peers, timeout, cancellationToken);
        if (hasBlock is null) return CheckResult.Skipped(about, $"{text} The running service reports missing gossip itself.");
        if (hasBlock.Value) return new CheckResult(about, null, text);

        const string Advice = "Check chains[].signer, and that chains[].peers has an op-node of this chain that is at the tip.";
        return HasDiscovery
            ? new CheckResult(about, Severity.Notice, $"{text} Discovered peers were not checked.", Advice)
            : new CheckResult(about, Severity.Warning, text, Advice);
    }

    /// <summary>A missing block is only a notice, because the service searches for longer and remembers good peers.</summary>
    private async Task<CheckResult> CheckDiscoveryAsync(
        ChainConfig chain, Address signer, string about, CancellationToken cancellationToken)
    {
        if (!Console.IsErrorRedirected)
            Terminal.WriteError($"Searching for gossip peers of {chain.Name} for up to {DiscoveryTimeout.TotalSeconds} s ...");
        DiscoveryOptions options = new()
        {
            Listen = new IPEndPoint(IPAddress.Any, 0),
            Bootnodes = config.Silo.Network.Networks.First(static n => !n.IsOfBase).Bootnodes,
        };
        (bool? hasBlock, string text) =
            await new GossipProbe(chain.Spec, signer, time).RunAsync(options, DiscoveryTimeout, cancellationToken);
        const string Advice = "Allow outbound UDP and TCP, or add an op-node of this chain to chains[].peers.";
        return hasBlock == true ? new CheckResult(about, null, text) : new CheckResult(about, Severity.Notice, text, Advice);
    }

    private async Task<Address?> FindSignerAsync(FollowOptions following, CancellationToken cancellationToken)
    {
        if (following is not { L1: { } l1, SystemConfig: { } contract }) return following.Signer;
        (SignerUpdate update, _) = await L1SignerReader.ReadAsync(rpc, l1, contract, time, cancellationToken);
        return Address.TryParse(update.Signer, out Address signer) ? signer : following.Signer;
    }
}
