using OpSync.Cli.Monitoring;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;

namespace OpSync.Cli.Nodes;

/// <summary>Prints the output of <c>opsync nodes show</c>.</summary>
internal static class NodeDetails
{
    private const int LabelWidth = 12;
    private const int IncidentsMax = 10;

    public static async Task PrintAsync(GatewayClient client, NodeReport node, CancellationToken cancellationToken)
    {
        PrintField("node", node.Name);
        PrintField("state", NodeColumns.StateOf(node));
        PrintField("note", node.Note);
        PrintField("serving", node.Serving is { } status ? Describe(ServingPolicy.Verdict(status)) : null);
        if (node.PassesByFailOpen) PrintField("fail-open", "passes, so it takes requests");
        PrintField("driver", NodeColumns.DriverOf(node));
        PrintProgress(node);
        PrintField("chain", $"{node.ChainId}");
        PrintField("address", node.Address);
        PrintField("version", node.Version);
        PrintField("sync mode", node.Kind == NodeKind.Engine ? SyncModeText.Format(node.SyncMode) : null);
        PrintField("held at", node.KeptAt);
        PrintField("silo", node.Silo);
        PrintField("defined by", node.IsConfigured ? "file" : "command");
        try
        {
            PrintIncidents([.. (await IncidentsCommand.AllAsync(client, cancellationToken)).Where(i => i.Node == node.Name)]);
        }
        catch (RemoteException e)
        {
            PrintField("incidents", $"unavailable: {e.Message}");
        }
    }

    private static string Describe(ServingVerdict verdict) => verdict switch
    {
        { Status: ServingStatus.Unknown } => "unknown",
        { Passes: true } => "yes",
        _ => $"no. {verdict.Reason}",
    };

    private static void PrintProgress(NodeReport node)
    {
        PrintField("head", node.Head?.ToString() ?? "unknown");
        PrintField("safe", node.Safe?.ToString() ?? "unknown");
        PrintField("finalized", node.Finalized?.ToString() ?? "unknown");
        if (node.LagSeconds is { } lag) PrintField("lag", DisplayFormat.Duration(lag));
        if (node.Behind is { } behind) PrintField("behind", $"{behind}");
        PrintField("blocks/s", NodeColumns.RateOf(node));
        if (node.BlockSeconds is { } seconds) PrintField("ms/block", $"{1_000 * seconds:F0}");
    }

    private static void PrintIncidents(Incident[] incidents)
    {
        PrintField("incidents", $"{incidents.Length} recent, {incidents.Count(static i => i.Ended is null)} ongoing");
        if (incidents.Length == 0) return;
        Console.Out.WriteLine();
        IncidentsCommand.Print([.. incidents.OrderBy(static i => i.Ended is not null).Take(IncidentsMax)]);
    }

    private static void PrintField(string label, string? value)
    {
        if (value is not null) Console.Out.WriteLine(label.PadRight(LabelWidth) + Terminal.Clean(value));
    }
}
