using System.CommandLine;
using System.Globalization;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Contracts.Serving;

namespace OpSync.Cli.Streaming;

/// <summary><c>opsync streams</c>: the open streams and downloads of all gateways.</summary>
internal static class StreamsCommand
{
    public static Command Create()
    {
        RemoteCommands<StreamReport> streams = new(new RemoteOptions(), "stream", "/v1/streams", Print, static s => s.Id);
        return streams.Group(
            "streams", "List the open streams of all gateways, or stop a runaway one.",
            streams.List("List the open streams and downloads with their tokens, the fastest first."),
            streams.Remove("End streams, which then do not resume. Needs the scope admin.", name: "end", done: "Ended"));
    }

    private static void Print(IReadOnlyList<StreamReport> streams)
    {
        Func<string, string> shorten = ShortId.For(streams.Select(static s => s.Id));
        TextTable.Print<StreamReport>(
            [.. streams.OrderByDescending(static s => s.BytesPerSecond)],
            new("id", s => shorten(s.Id)),
            new("owner", static s => s.Owner.Length > 0 ? s.Owner : "(none)"),
            new("chain", static s => s.Chain, 2),
            new("gateway", static s => s.Gateway, 6),
            new("next", static s => $"{s.Next}", 3),
            new("to", static s => s.To is { } last ? $"{last}" : "-", 5),
            new("blocks/s", static s => s.BlocksPerSecond?.ToString("F1", CultureInfo.InvariantCulture) ?? "-"),
            new("MB/s", static s => (s.BytesPerSecond / 1e6)?.ToString("F1", CultureInfo.InvariantCulture) ?? "-", 4),
            new("waits for", DescribeWait) { IsText = true, Tone = static s => s.StaleSeconds is null ? Tone.Plain : Tone.Warn });
    }

    private static string DescribeWait(StreamReport stream) => stream.StaleSeconds is { } age
        ? $"Unknown: its gateway has not reported for {DisplayFormat.Duration(age)}."
        : stream.WaitsFor ?? "";
}
