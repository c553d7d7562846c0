using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using OpSync.Cli.Output;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Peers;

namespace OpSync.Cli.Sync;

internal static class SyncPrinter
{
    public static void Print(ChainSpec chain, SyncPlan plan, SyncOutcome outcome, bool json)
    {
        SyncJson result = ToJson(chain, plan, outcome);
        if (json)
        {
            Console.Out.WriteLine(JsonSerializer.Serialize(result, CliJson.Default.SyncJson));
            return;
        }

        PrintSummary(result);
        PrintPeers(result.Peers);
    }

    public static SyncJson ToJson(ChainSpec chain, SyncPlan plan, SyncOutcome outcome)
    {
        double seconds = outcome.Elapsed.TotalSeconds;
        ulong fresh = outcome.Report.Stored - outcome.StoredBefore;
        using Process self = Process.GetCurrentProcess();
        return new SyncJson
        {
            ChainId = chain.ChainId,
            First = plan.First,
            Last = outcome.Report.Last,
            Stored = outcome.Report.Stored,
            Seconds = Math.Round(seconds, 3),
            BlocksPerSecond = seconds > 0 ? Math.Round(fresh / seconds, 1) : 0,
            Bytes = outcome.Report.Bytes,
            PeakMemoryBytes = self.PeakWorkingSet64,
            SecondsToFirstBlock = Math.Round(outcome.SecondsToFirstBlock, 3),
            HeadersLinked = outcome.Report.HeadersLinked,
            Quarantined = outcome.Quarantined,
            Result = outcome.Result,
            Reason = outcome.Reason,
            Missing = outcome.Report.Missing,
            Peers = [.. outcome.Peers.Select(ToJson)],
        };
    }

    private static void PrintSummary(SyncJson result)
    {
        string speed = result.BlocksPerSecond > 0 ? $", {result.BlocksPerSecond:F0} blocks/s" : "";
        Terminal.WriteOutput(string.Create(
            CultureInfo.InvariantCulture,
            $"{result.Result}: {result.Stored} of {result.Last - result.First + 1} blocks stored, {result.Bytes / 1e6:F1} MB "
                + $"in {result.Seconds:F1} s{speed}, peak memory {result.PeakMemoryBytes / 1e6:F0} MB"));
        if (result.HeadersLinked > 0)
        {
            Terminal.WriteOutput(string.Create(
                CultureInfo.InvariantCulture,
                $"{result.HeadersLinked} headers were linked to the anchor ahead of their blocks."));
        }

        if (result.Reason.Length > 0) Terminal.WriteOutput(result.Reason);
    }

    private static void PrintPeers(IReadOnlyList<SyncJson.PeerJson> peers)
    {
        (string Name, Func<SyncJson.PeerJson, long> Value)[] counters =
        [
            ("requests", p => p.Requests), ("ok", p => p.Ok), ("not found", p => p.NotFound), ("limited", p => p.RateLimited),
            ("timeout", p => p.Timeouts), ("failed", p => p.Failed), ("malformed", p => p.Malformed),
            ("rejected", p => p.Rejected),
        ];
        Func<string, string> shorten = ShortId.For(peers.Select(static p => p.PeerId));
        List<TableColumn<SyncJson.PeerJson>> columns =
            [new("peer", p => shorten(p.PeerId)), new("state", StateOf) { IsText = true }];
        foreach ((string name, Func<SyncJson.PeerJson, long> value) in counters.Where(
            c => c.Name is "requests" or "ok" || peers.Any(p => c.Value(p) != 0)))
        {
            columns.Add(new(
                name, p => value(p).ToString(CultureInfo.InvariantCulture),
                name is "ok" or "rejected" or "malformed" ? 2 : 3));
        }

        columns.Add(new("score", static p => p.Score.ToString("F1", CultureInfo.InvariantCulture), 4));
        TextTable.Print(peers, columns);
    }

    private static string StateOf(SyncJson.PeerJson peer) => peer switch
    {
        { Banned: true } => "banned",
        { Problem.Length: > 0 } => peer.Problem,
        { Resting: true } => "resting",
        { Requests: > 0, Ok: 0 } => "served nothing",
        _ => "ok",
    };

    private static SyncJson.PeerJson ToJson(PeerReport peer) => new()
    {
        PeerId = peer.PeerId,
        Requests = peer.Requests,
        Ok = peer.Ok,
        NotFound = peer.NotFound,
        RateLimited = peer.RateLimited,
        Timeouts = peer.Timeouts,
        Failed = peer.Failed,
        Malformed = peer.Malformed,
        Rejected = peer.Rejected,
        Score = Math.Round(peer.Score, 2),
        Banned = peer.BannedUntil is not null,
        Resting = peer.RestingUntil is not null,
        Problem = peer.Problem,
    };
}
