using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Contracts.Fetching;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Chains;
using OpSync.Silo.Fetching;
using OpSync.Silo.Peers;
using OpSync.Sync.Fetching;
using OpSync.TestKit;
using Xunit;

namespace OpSync.SiloKit;

/// <summary>
/// Queries a peer over a real connection before the silo has received its identify message, as happens right after connecting.
/// </summary>
internal static class DeafLinks
{
    public static Task<PeerResponse> AskAsync(Swarm swarm, PeerId peer, ServedChain chain, PeerRequest question)
    {
        SwarmHolder holder = new();
        holder.Set(swarm);
        ChainRegistry chains = new([chain]);
        LinkContext context = new(
            null!, new PeerEpochs(), _ => { }, new PeerLinkOptions(), PatientTime.Instance, NullLogger.Instance,
            CancellationToken.None);
        PeerLink link = new(new PeerKey($"{peer}"), peer, holder, chains, new ClusterPeerIds(), context);
        return link.QueryAsync(
            chain.Spec, question,
            new ReadReservation(new ByteBudget(64 << 20), urgent: false, priority: 0, context.Options, context.Time),
            TestContext.Current.CancellationToken);
    }
}
