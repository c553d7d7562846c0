using System.Globalization;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Gateway.Json;

namespace OpSync.Cli.Sync;

internal static class TargetPrinter
{
    /// <summary>Prints the result and returns the corresponding exit code.</summary>
    public static int Print(TargetJson target, bool json)
    {
        Console.Out.WriteLine(
            json ? GatewayClient.ToJson(target) : Terminal.Clean(Describe(target)));
        return target.State switch
        {
            "complete" => ExitCode.Done,
            "contradicted" => ExitCode.Failed,
            _ => ExitCode.Incomplete,
        };
    }

    public static string Describe(TargetJson target)
    {
        string block = string.Create(
            CultureInfo.InvariantCulture, $"block {target.Number?.ToString(CultureInfo.InvariantCulture) ?? "?"} {target.Hash}");
        string asked = target.Asked.Length == 0 ? "no requests were needed" : $"requested from {string.Join(", ", target.Asked)}";
        return target.State switch
        {
            "complete" => $"complete up to {block}; {asked}",
            "sourcesFailed" or "contradicted" when target.Note is { } note => $"failed to sync to {block}: {note}",
            "deadlinePassed" when target.Note is { } note => $"timed out syncing to {block}: {note}",
            "sourcesFailed" => $"no source served {block}; {asked}",
            "contradicted" => $"{block} is stored, but is not canonical: it conflicts with a safe or a higher block",
            "deadlinePassed" => $"timed out fetching {block}; {asked}",
            _ => $"{target.State}: {block}; {asked}",
        };
    }
}
