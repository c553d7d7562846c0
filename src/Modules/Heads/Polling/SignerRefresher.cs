using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Grains;
using OpSync.Modules.Heads.Gossip;
using OpSync.Silo.Chains;
using OpSync.Silo.Cluster;
using OpSync.Silo.Hosting;
using OpSync.Silo.Http;

namespace OpSync.Modules.Heads.Polling;

/// <summary>
/// Reads the signers from L1 on each silo of a cluster, so that gossip follows a key rotation while the head grain is
/// unreachable. A silo that is alone hosts that grain, which reads L1 itself.
/// </summary>
internal sealed class SignerRefresher(
    ChainRegistry chains, SignerDirectory signers, BlockGossip gossip, ClusterMonitor cluster, JsonRpcClient client,
    HeadSourcePollerOptions options, [FromKeyedServices(TimeProviderNames.Membership)] TimeProvider time,
    ILogger<SignerRefresher> log) : BackgroundService
{
    private static readonly TimeSpan CheckPeriod = TimeSpan.FromSeconds(1);

    private readonly Dictionary<ulong, (long StartedAt, Task Read)> _reads = [];

    protected override Task ExecuteAsync(CancellationToken stoppingToken) =>
        cluster.RunWithOtherSilosAsync(CheckPeriod, StartDueReads, LogFailure, stoppingToken);

    /// <summary>Does not wait for the reads, so that one chain's slow L1 endpoint delays no other chain.</summary>
    private Task StartDueReads(CancellationToken stop)
    {
        if (cluster.Current.Others.Count == 0) return Task.CompletedTask;
        foreach (ServedChain chain in chains.Chains)
        {
            ulong chainId = chain.Spec.ChainId;
            if (chain.Options.Following is not { IsOn: true, L1: { } l1, SystemConfig: { } contract }) continue;
            TimeSpan period = gossip.HasUnknownSigner(chainId) ? options.SignerDoubtPeriod : options.SignerPeriod;
            bool isDue = !_reads.TryGetValue(chainId, out (long StartedAt, Task Read) last)
                || (last.Read.IsCompleted && time.GetElapsedTime(last.StartedAt) >= period);
            if (isDue) _reads[chainId] = (time.GetTimestamp(), ReadAsync(chainId, l1, contract, stop));
        }

        return Task.CompletedTask;
    }

    private void LogFailure(Exception e) => SharedLog.Failed(log, nameof(SignerRefresher), e);

    private async Task ReadAsync(ulong chainId, Uri l1, Address contract, CancellationToken stop)
    {
        try
        {
            (SignerUpdate update, _) = await L1SignerReader.ReadAsync(client, l1, contract, time, stop).ConfigureAwait(false);
            signers.SetFromL1(chainId, update);   // the head grain reports L1 failures
        }
        catch (Exception e)
        {
            if (!stop.IsCancellationRequested) LogFailure(e);
        }
    }
}
