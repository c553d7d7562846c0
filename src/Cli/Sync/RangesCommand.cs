using System.CommandLine;
using System.Globalization;
using OpSync.Cli.Arguments;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Contracts.Ranges;

namespace OpSync.Cli.Sync;

/// <summary><c>opsync ranges</c>: the ranges of a running service.</summary>
internal static class RangesCommand
{
    public static Command Create()
    {
        RemoteOptions remote = new();
        RemoteCommands<RangeReport> ranges = new(
            remote, "range", "/v1/ranges", Print, static r => r.Id)
        {
            Others = (
                new Option<bool>("--own") { Description = "List the automatic backfill ranges instead" },
                "&own=true"),
        };
        return ranges.Group(
            "ranges", "Manage the block ranges that a running service syncs.",
            ranges.List("List the active and recently ended ranges that users requested, newest first."),
            ranges.One("show", "Show a range's progress, stall reason and blocks per source.", HttpMethod.Get, "", PrintMore),
            Stop(
                remote, ranges,
                new Command("cancel", "Cancel a range, or withdraw from a shared one. Stored blocks are retained."),
                HttpMethod.Delete, ""),
            Stop(remote, ranges, new Command("pause", "Pause a range."), HttpMethod.Post, "/pause"),
            ranges.One("resume", "Resume a paused range.", HttpMethod.Post, "/resume"),
            Watch(remote, ranges));
    }

    /// <summary>Completes a command that stops a range, which other callers may share.</summary>
    /// <param name="suffix">The path suffix after the ID.</param>
    private static Command Stop(
        RemoteOptions remote, RemoteCommands<RangeReport> ranges, Command command, HttpMethod method, string suffix)
    {
        Argument<string> id = ranges.Id();
        Option<bool> force = new("--force") { Description = "Stop a shared range for all its owners; needs the scope admin" };
        command.Arguments.Add(id);
        command.Options.Add(force);
        return command.WithRemoteAction(remote, async (parsed, client, isJson, cancellationToken) =>
        {
            string rest = parsed.GetValue(force) ? $"{suffix}?force=true" : suffix;
            RangeReport range = await ranges.FindAsync(client, parsed.GetValue(id)!, found => ranges.SendAsync(
                client, method, $"/{Uri.EscapeDataString(found)}{rest}", null, isJson, cancellationToken), cancellationToken);
            if (isJson || range.Outcome != CancelOutcomes.Withdrawn) return;
            Terminal.WriteError(
                "You have withdrawn from the range, which continues for its other owners. "
                + $"An administrator can end it with 'opsync ranges cancel {range.Id} --force'.");
        });
    }

    private static Command Watch(RemoteOptions remote, RemoteCommands<RangeReport> ranges)
    {
        Argument<string> id = ranges.Id();
        Option<double> timeout = Flag.Of<double>("--timeout", "S", "Timeout in seconds; default: wait until the range ends");
        Command command = new("watch", "Watch a range until it ends.") { id, timeout, remote.Json };
        command.Options.Add(remote.Config);
        remote.AddTo(command);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            double seconds = RemoteSync.CheckTimeout(parsed.GetValue(timeout));
            using GatewayClient client = remote.Connect(parsed, seconds);
            RangeReport range = await ranges.FindAsync(client, parsed.GetValue(id)!, found => client.GetAsync<RangeReport>(
                $"/v1/ranges/{Uri.EscapeDataString(found)}", cancellationToken),
                cancellationToken);
            return await RemoteSync.WatchAsync(client, range, seconds, parsed.GetValue(remote.Json), cancellationToken);
        });
        return command;
    }

    private static void PrintMore(RangeReport range)
    {
        Line("stored", RangeFacts.IsCounted(range) ? $"{range.Stored} of {range.Total} blocks" : RangeFacts.Unknown);
        if (range.State < RangeState.Complete) Line("blocks", RangeFacts.DescribeStages(range));
        if (RangeFacts.DescribeLinking(range) is { } linking) Line("linking", linking);
        Line("posted by", RangeFacts.DescribeCallers(range));
        if (range.Silo is { } silo) Line("silo", silo);
        if (range is { State: RangeState.Running, IsStalled: false })
        {
            Line("speed", string.Create(
                CultureInfo.InvariantCulture, $"{range.BlocksPerSecond:F1} blocks/s, {range.BytesPerSecond / 1e6:F1} MB/s"));
        }

        if (range.State == RangeState.Running)
            Line("time left", RemoteSync.TimeLeft(range.TimeLeft) ?? range.TimeLeft.Unknown ?? "unknown");
        Line("priority", range.Priority.ToString(CultureInfo.InvariantCulture));
        Time("began", range.Began);
        Time("ended", range.Ended);
        Time("deadline", range.Deadline);
        Time("kept until", range.ReadableUntil);
        if (range.Advice is { } advice) Line("advice", advice);

        // The missing heights are blocking a stalled range, or are simply next for a progressing one.
        if (range.Missing.Length > 0) Line(range.IsStalled ? "waits for" : "next", string.Join(", ", range.Missing));
        foreach (HashConflict c in range.Contradictions)
            Line("hash conflict", $"block {c.Number} must be {c.Expected}, {c.Source} has {c.Found}");
        foreach (PeerContribution share in range.Shares)
        {
            string via = share.Silo is null ? "" : $", on {share.Silo}";
            Line("from", string.Create(
                CultureInfo.InvariantCulture, $"{share.Peer}  {share.Blocks} blocks, {share.Bytes / 1e6:F1} MB{via}"));
        }

        static void Time(string name, DateTimeOffset? time)
        {
            if (time is { } known)
                Line(name, known.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss'Z'", CultureInfo.InvariantCulture));
        }

        static void Line(string name, string value) => Terminal.WriteOutput($"{name,-13} {Terminal.Clean(value)}", indent: 14);
    }

    private static void Print(IReadOnlyList<RangeReport> ranges)
    {
        Func<string, string> shorten = ShortId.For(ranges.Select(static r => r.Id));
        TextTable.Print(
            ranges,
            new("id", r => shorten(r.Id)),
            new("first", static r => $"{r.First}", 2),
            new("last", static r => $"{r.Last}", 2),
            new("state", static r => DisplayFormat.Humanize(r.StatusLabel)) { Tone = ToneOf },
            new("stored", static r => RangeFacts.IsCounted(r)
                ? string.Create(CultureInfo.InvariantCulture, $"{Math.Floor(1_000.0 * r.Stored / r.Total) / 10:F1} %")
                : RangeFacts.Unknown, 1),
            new("blocks/s", static r => r is { State: RangeState.Running, IsStalled: false }
                ? r.BlocksPerSecond.ToString("F0", CultureInfo.InvariantCulture) : "-", 3),
            new("stall reason", static r => r.StallText) { IsText = true });
    }

    private static Tone ToneOf(RangeReport range) => range.State switch
    {
        RangeState.Complete => range.IsProven ? Tone.Good : Tone.Warn,
        RangeState.Running => range.IsStalled ? Tone.Warn : Tone.Busy,
        RangeState.AnchorMismatch or RangeState.DoesNotAttach or RangeState.DeadlinePassed => Tone.Bad,
        _ => Tone.Quiet,
    };
}
