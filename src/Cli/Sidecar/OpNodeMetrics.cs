using Microsoft.AspNetCore.Http;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;

namespace OpSync.Cli.Sidecar;

/// <summary>Serves op-node's head, peer and liveness metrics, on every path as op-node does. Omits unknown values.</summary>
internal sealed class OpNodeMetrics(OpNodeView view)
{
    private const string Prefix = "op_node_default_";

    public Task HandleAsync(HttpContext context)
    {
        context.Response.ContentType = "text/plain; version=0.0.4; charset=utf-8";
        return context.Response.WriteAsync(Format(MeasureProcess()) + FormatHeads(view.GetStatus()));
    }

    internal static string FormatHeads(SyncStatus status) => Format(MeasureHeads(status));

    private static string Format(IEnumerable<Sample> samples) =>
        string.Concat(samples.GroupBy(static s => s.Name).Select(FormatGauge));

    private static string FormatGauge(IGrouping<string, Sample> gauge) =>
        $"# TYPE {Prefix}{gauge.Key} gauge\n"
        + string.Concat(gauge.Select(static s => $"{Prefix}{s.Name}{s.Labels} {s.Value}\n"));

    private IEnumerable<Sample> MeasureProcess()
    {
        yield return new Sample("up", "", 1);
        yield return new Sample("info", $"{{version=\"{OpNodeView.Version}\"}}", 1);
        if (view.PeerStats?.Member("connected").Number() is { } peers) yield return new Sample("p2p_peer_count", "", peers);
    }

    private static IEnumerable<Sample> MeasureHeads(SyncStatus status)
    {
        (string Type, L1BlockRef Block)[] l1 =
        [
            ("l1_derived", status.CurrentL1), ("l1_finalized", status.FinalizedL1), ("l1_head", status.HeadL1),
            ("l1_safe", status.SafeL1),
        ];
        foreach ((string type, L1BlockRef block) in l1.Where(static r => r.Block.Id.Hash != default))
        {
            yield return new Sample("refs_number", LabelsOf("l1", type), block.Id.Number);

            // A gateway that knows no L1 position reports a lower bound without a timestamp.
            if (block.Timestamp > 0) yield return new Sample("refs_time", LabelsOf("l1", type), block.Timestamp);
        }

        (string Type, L2BlockRef Block)[] l2 =
        [
            ("l2_cross_unsafe", status.CrossUnsafeL2), ("l2_finalized", status.FinalizedL2),
            ("l2_local_safe", status.LocalSafeL2), ("l2_pending_safe", status.PendingSafeL2), ("l2_safe", status.SafeL2),
            ("l2_unsafe", status.UnsafeL2),
        ];
        foreach ((string type, L2BlockRef block) in l2.Where(static r => SyncStatus.IsKnown(r.Block)))
        {
            yield return new Sample("refs_number", LabelsOf("l2", type), block.Id.Number);
            yield return new Sample("refs_time", LabelsOf("l2", type), block.Timestamp);
            if (block.L1Origin is { } origin) yield return new Sample("refs_number", LabelsOf("l1_origin", type), origin.Number);
        }
    }

    private static string LabelsOf(string layer, string type) => $"{{layer=\"{layer}\",type=\"{type}\"}}";

    private sealed record Sample(string Name, string Labels, ulong Value);
}
