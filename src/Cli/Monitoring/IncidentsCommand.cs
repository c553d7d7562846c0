using System.CommandLine;
using System.Globalization;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Contracts;
using OpSync.Contracts.Monitoring;

namespace OpSync.Cli.Monitoring;

/// <c>opsync incidents</c>: lists recent and ongoing incidents.
internal static class IncidentsCommand
{
    private static RemoteCommands<Incident> Commands => new(new RemoteOptions(), "incident", "/v1/incidents", Print);

    public static Command Create() => Commands.List("List the incidents of the last week, newest first.", "incidents");

    public static Task<IReadOnlyList<Incident>> AllAsync(GatewayClient client, CancellationToken cancellationToken) =>
        Commands.AllAsync(client, null, cancellationToken);

    /// <summary>Prints one row per group of incidents with the same cause and status.</summary>
    public static void Print(IReadOnlyList<Incident> incidents)
    {
        if (incidents.Count == 0) Console.Out.WriteLine("No incidents in the last 7 days.");
        else PrintTable(incidents);
    }

    private static void PrintTable(IReadOnlyList<Incident> incidents) => TextTable.Print(
        [.. incidents.GroupBy(static i => (i.Cause ?? i.Id, i.Ended is null)).Select(static g => g.ToArray())],
        new("began", static g =>
            g.Min(static i => i.Began).UtcDateTime.ToString("MM-dd HH:mm:ss'Z'", CultureInfo.InvariantCulture)),
        new("duration", static g => g.Max(static i => i.Ended) is { } end
            ? DisplayFormat.Duration((end - g.Min(static i => i.Began)).TotalSeconds) : "ongoing", 1),
        new("severity", static g => EnumText<Severity>.Of(g[0].Level), 2) { Tone = static g => AnsiColors.ToneOf(g[0].Level) },
        new("node", static g => Incidents.FormatNodes(g) ?? "-", 1),
        new("chain", static g => Incidents.FormatChains(g, static id => id.ToString(CultureInfo.InvariantCulture)) ?? "-", 3),
        new("description", static g => $"{g[0].Code}: {g[0].Text}") { IsText = true });
}
