using System.Globalization;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Gateway.Json;
using OpSync.Hosting;

namespace OpSync.Cli.Sync;

/// <c>opsync sync --gateway</c>: starts a sync in a running service and waits for it.
internal static class RemoteSync
{
    private static readonly TimeSpan PollPeriod = TimeSpan.FromMilliseconds(250);

    /// <summary>Adds peers to the service.</summary>
    public static async Task AddPeersAsync(
        GatewayClient client, string chain, IReadOnlyList<string> peers, CancellationToken cancellationToken)
    {
        foreach (string peer in peers)
        {
            PeerPostJson post = new() { Chain = chain, Address = peer };
            await client.BeginAsync<PeerReport>(HttpMethod.Post, "/v1/peers", post, cancellationToken);
        }
    }

    /// <summary>Submits a range. Without a last block, it extends to the latest block.</summary>
    public static Task<RangeReport> PostAsync(
        GatewayClient client, string chain, ulong first, ulong? last, BlockId? anchor, CancellationToken cancellationToken)
    {
        RangePostJson post = new()
        {
            Chain = chain,
            First = first,
            Last = last,
            Anchor = anchor is { } block ? new BlockIdJson { Number = block.Number, Hash = block.Hash.ToString() } : null,
        };
        return client.BeginAsync<RangeReport>(HttpMethod.Post, "/v1/ranges", post, cancellationToken);
    }

    /// <summary>Waits until a range ends or the timeout expires, then prints its status.</summary>
    /// <param name="range">The range's current status.</param>
    public static async Task<int> WatchAsync(
        GatewayClient client, RangeReport range, double timeout, bool json, CancellationToken cancellationToken)
    {
        range = await WaitAsync(
            client, $"/v1/ranges/{range.Id}", range, static r => r.State < RangeState.Complete,
            static (r, live) =>
            {
                live.Explain(r.IsStalled ? r.StallText : null);
                live.Show(Describe(r, isShort: true));
            }, timeout, cancellationToken);
        if (range.State < RangeState.Complete)
        {
            Terminal.WriteError(
                $"The range continues at {client.Address}: 'opsync ranges watch {range.Id}' shows its progress, "
                + $"'opsync ranges cancel {range.Id}' cancels your request.");
        }

        if (json) await Console.Out.WriteLineAsync(GatewayClient.ToJson(range), CancellationToken.None);
        else Terminal.WriteOutput($"{range.Id} {Terminal.Clean(Describe(range))}");
        if (!json && range.Advice is { } advice) Terminal.WriteError(Terminal.Clean(advice));
        return ExitCode.Of(range);
    }

    /// <summary>Starts a sync to a target block and waits until it ends.</summary>
    /// <param name="to">A hash or the name of a head.</param>
    /// <param name="first">Lowest required block, or null.</param>
    /// <param name="timeout">Seconds after which the service abandons the sync; 0 for no timeout.</param>
    public static async Task<int> SyncToTargetAsync(
        GatewayClient client, string chain, string to, ulong? first, double timeout, bool json,
        CancellationToken cancellationToken)
    {
        DateTimeOffset? deadline = timeout > 0 ? TimeProvider.System.GetUtcNow().AddSeconds(timeout) : null;
        TargetPostJson post = new() { To = to, First = first, Deadline = deadline };
        string path = $"/v1/chains/{Uri.EscapeDataString(chain)}/targets";
        TargetJson target = await client.BeginAsync<TargetJson>(HttpMethod.Post, path, post, cancellationToken);
        target = await WaitAsync(
            client, $"{path}/{target.Hash}", target, static t => t.State == "running",
            static (t, live) =>
            {
                live.Explain(t.Note);
                live.Show(TargetPrinter.Describe(t));
            }, timeout: 0, cancellationToken);
        return TargetPrinter.Print(target, json);
    }

    /// <summary>
    /// Polls a remote operation until it ends, the timeout expires or the user cancels. The operation continues in the service
    /// regardless.
    /// </summary>
    /// <param name="timeout">Seconds to wait; 0 for no timeout. Validated by <see cref="CheckTimeout"/>.</param>
    public static async Task<T> WaitAsync<T>(
        GatewayClient client, string path, T now, Func<T, bool> isOpen, Action<T, LiveLine> show,
        double timeout, CancellationToken cancellationToken)
    {
        using LiveLine live = new();
        using CancellationTokenSource timeoutSource = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        if (timeout > 0) timeoutSource.CancelAfter(TimeSpan.FromSeconds(timeout));
        try
        {
            while (isOpen(now))
            {
                show(now, live);
                await Task.Delay(PollPeriod, timeoutSource.Token);
                now = await client.WatchAsync<T>(path, live, timeoutSource.Token);
            }
        }
        catch (OperationCanceledException) when (timeoutSource.IsCancellationRequested)
        {
            // Return the last known status.
        }

        return now;
    }

    /// <summary>Validates a --timeout value in seconds.</summary>
    public static double CheckTimeout(double seconds) =>
        seconds is >= 0 and <= 1e6
            ? seconds
            : throw new UsageException($"--timeout {seconds} must be from 0 to 1000000 seconds.");

    /// <summary>Formats the remaining time in a single unit, as the dashboard does. Returns null if unknown.</summary>
    public static string? TimeLeft(TimeLeftReport timeLeft)
    {
        if (timeLeft is not { LowSeconds: { } low, HighSeconds: { } high }) return null;
        (int size, string unit) = high switch
        {
            < 100 => (1, "s"),
            < 6_000 => (60, "min"),
            < 172_800 => (3_600, "h"),
            _ => (86_400, "days"),
        };
        double from = Math.Round(low / size);
        double to = Math.Ceiling(high / size);
        string upper = FormattableString.Invariant($"{to:F0} {unit}");
        if (from == to) return upper;
        return from == 0 ? $"up to {upper}" : FormattableString.Invariant($"{from:F0} to {upper}");
    }

    /// <summary>Formats a range's status as one line.</summary>
    /// <param name="isShort">True to omit the stall reason.</param>
    public static string Describe(RangeReport range, bool isShort = false)
    {
        bool hasEnded = range.State >= RangeState.Complete;
        string left = range.State == RangeState.Running && TimeLeft(range.TimeLeft) is { } time ? $", {time} left" : "";
        string took = range is { Began: { } began, Ended: { } ended }
            ? $" in {DisplayFormat.Duration((ended - began).TotalSeconds)}"
            : "";
        string speed = hasEnded
            ? took : string.Create(CultureInfo.InvariantCulture, $", {range.BlocksPerSecond:F0} blocks/s{left}");
        string stall = range.StallText.Length > 0 && !isShort ? $": {range.StallText}" : "";
        string linking = RangeFacts.DescribeLinking(range) is { } link ? $", first linking {link}" : "";
        return $"{DisplayFormat.Humanize(range.StatusLabel)}: {range.Stored} of {range.Total} blocks{linking}{speed}{stall}";
    }
}
