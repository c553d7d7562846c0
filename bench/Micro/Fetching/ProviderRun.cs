using System.Globalization;
using OpSync.TestKit;

namespace OpSync.Bench.Micro.Fetching;

/// <summary>Serves the recorded chain as a rate-limited RPC provider, for use by another process.</summary>
internal static class ProviderRun
{
    private static readonly TimeSpan Longest = TimeSpan.FromMinutes(10);

    /// <summary>Serves until standard input closes, for at most 10 minutes.</summary>
    /// <param name="args">Calls per second; <c>each</c> or <c>whole</c>; response delay in milliseconds.</param>
    public static async Task<int> Run(string[] args)
    {
        double rate = args.Length > 0 ? double.Parse(args[0], CultureInfo.InvariantCulture) : 25;
        PlanRefusal refusal = args.Length > 1 && args[1] == "whole" ? PlanRefusal.WholeRequest : PlanRefusal.EachCall;
        int delay = args.Length > 2 ? int.Parse(args[2], CultureInfo.InvariantCulture) : 40;
        await using RpcEndpoint provider = new(DevnetBlocks.ChainId, DevnetBlocks.Find)
        {
            Plan = new ProviderPlan(rate, refusal),
            Delay = () => Task.Delay(delay),
        };
        Console.WriteLine($"{provider.Url} {DevnetBlocks.Anchor}");
        await Task.WhenAny(Console.In.ReadToEndAsync(), Task.Delay(Longest));
        Console.WriteLine($"{provider.Requests} requests, {provider.Calls} blocks given, {provider.Refused} calls refused");
        return 0;
    }
}
