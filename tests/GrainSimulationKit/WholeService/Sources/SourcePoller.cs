using OpSync.Codec.OpStack;
using OpSync.Contracts;
using OpSync.Contracts.Heads;
using OpSync.Modules.Heads.Polling;
using OpSync.Silo.Http;
using OpSync.SimulationKit.Derivation;

namespace OpSync.GrainSimulationKit.WholeService.Sources;

/// <summary>Polls one source for one process, with production's client and parser.</summary>
/// <remarks>
/// Between two L1 blocks, a node without a fault changes only its unsafe head. Those polls repeat the last result with the new
/// head, because the client would otherwise take a tenth of a run's time.
/// </remarks>
internal sealed class SourcePoller(ServiceWorld world, Instance instance, TrustedSource source)
{
    private readonly TrustedSourceClient _client = new(
        new JsonRpcClient(instance.Host.Time, handler: new SourceRpcHandler(world, instance, source)), source.Endpoint,
        new ReloadableOptions<ChainSpec>(source.Chain.Blocks.Spec), instance.Host.Time);

    private (L1Block L1, RollupBlock Safe, RollupBlock Finalized, int? CurrentSince) _state;
    private SourceUpdate? _last;

    public async Task<SourceUpdate> PollAsync()
    {
        // A gateway's status needs each complete response.
        if ((world.Recording ?? world.Upstream) is not null) return (await _client.PollAsync(CancellationToken.None)).Update;

        DerivingNode node = source.Node;
        var state = (node.CurrentL1, node.Safe, node.ReportedFinalized, source.CurrentSince);
        bool isUnchanged = state == _state && source.CurrentSince is not null && instance.Reaches(source);
        if (_last is { Problem: null } && (isUnchanged || world.Plan.Sabotage == Sabotage.CachedStatus))
            return _last with { Unsafe = node.Unsafe.Ref };

        (SourceUpdate update, _) = await _client.PollAsync(CancellationToken.None);
        _state = state;

        // Only the JSON-RPC gateway reads the status, and fork choice would rewrite it for each report.
        _last = update with { StatusJson = null };
        return _last;
    }
}
