namespace OpSync.Conventions.Grains;

/// <summary>The allowed grain-to-grain calls, which ensure that awaited calls cannot form a cycle.</summary>
internal static class CallTable
{
    /// <summary>Maps each grain to the interfaces that it may await and those that it may only notify.</summary>
    private static readonly Dictionary<string, (string[] Awaited, string[] OneWay)> Arrows = new()
    {
        ["NodeGrain"] = (["IHeadGrain", "IChainGrain", "ISyncRangeGrain"], []),
        ["StateSyncGrain"] = (["IChainGrain", "IChainStoreGrain", "IPeerGrain"], []),
        ["SyncManagerGrain"] = (["IHeadGrain", "IChainGrain", "ISyncRangeGrain", "IPeerGrain"], []),
        ["HeadGrain"] = (["IChainGrain", "ISyncRangeGrain"], []),
        ["ChainGrain"] = (["ISyncRangeGrain", "IPeerGrain"], []),
        ["SyncRangeGrain"] = (["IPeerGrain", "IBlockGrain"], ["IChainGrain"]),
        ["PeerGrain"] = ([], ["IChainGrain", "IClusterGrain"]),
        ["BlockGrain"] = ([], []),
        ["BlockReaderGrain"] = ([], []),
        ["StateReaderGrain"] = (["IBlockReaderGrain", "IChainGrain", "IPeerGrain"], []),
        ["ReceiptReaderGrain"] = (["INodeRegistryGrain", "INodeGrain", "IChainGrain", "IPeerGrain"], []),
        ["ReceiptPrefetchGrain"] = (["IHeadGrain", "IReceiptReaderGrain"], []),
        ["PrunerGrain"] = (
            ["INodeRegistryGrain", "INodeGrain", "IHeadGrain", "IChainGrain", "ISyncRangeGrain", "IStateSyncGrain"], []),
        ["HealthMonitorGrain"] = (
        [
            "INodeRegistryGrain", "INodeGrain", "IHeadGrain", "IPrunerGrain", "IStateSyncGrain", "IChainGrain",
            "ISyncRangeGrain", "IHistoryGrain", "IFleetGrain", "IPairGrain", "IStreamRegistryGrain",
        ], []),
        ["FleetGrain"] = (["INodeRegistryGrain", "INodeGrain"], []),
        ["PairGrain"] = (["IFleetGrain", "INodeRegistryGrain", "INodeGrain"], []),
        ["PairHandoverGrain"] = ([], []),
        ["PairHeartbeatGrain"] = ([], []),
        ["PairReaderGrain"] = ([], []),
        ["NodeReaderGrain"] = (["IHeadGrain"], []),
        ["DoctorGrain"] = ([], []),
        ["StreamRegistryGrain"] = ([], []),
        ["HistoryGrain"] = ([], []),
        ["NodeRegistryGrain"] = ([], []),
        ["ServeRateLimitGrain"] = ([], []),
        ["ClusterGrain"] = ([], []),
    };

    /// <summary>Returns calls missing from the table, and table entries that no call uses.</summary>
    public static IEnumerable<string> Faults(CallReader reader)
    {
        GrainCall[] calls = [.. reader.Calls];
        return [.. ForbiddenCalls(reader, calls), .. UnusedArrows(reader, calls)];
    }

    /// <summary>Returns a grain on a cycle of awaited calls in the table, or null.</summary>
    public static string? FindCircle()
    {
        foreach (string start in Arrows.Keys)
        {
            HashSet<string> reached = [];
            Queue<string> open = new([start]);
            while (open.TryDequeue(out string? next))
            {
                IEnumerable<string> called = Arrows[next].Awaited.Select(ClassOf);
                foreach (string grain in called.Where(reached.Add)) open.Enqueue(grain);
            }

            if (reached.Contains(start)) return start;
        }

        return null;
    }

    /// <summary>Returns the grain class that implements an interface.</summary>
    private static string ClassOf(string contract) => contract == "IChainStoreGrain" ? "ChainGrain" : contract[1..];

    private static IEnumerable<string> ForbiddenCalls(CallReader reader, GrainCall[] calls)
    {
        foreach (string unknown in reader.Grains.Where(static g => !Arrows.ContainsKey(g)))
            yield return $"{unknown} is not in the call table.";
        foreach (GrainCall call in calls.Where(static c => Arrows.ContainsKey(c.Owner)))
        {
            (string[] awaited, string[] notified) = Arrows[call.Owner];
            string what = $"{call.Where}: {call.Owner}";
            if (awaited.Contains(call.Target)) continue;
            if (!notified.Contains(call.Target))
                yield return $"{what} must not call {(call.Target.Length > 0 ? call.Target : "an unnamed grain")}.";
            else if (call.Method.Length == 0) continue;   // only stored here; checked where it is used
            else if (call.IsAwaited) yield return $"{what} awaits {call.Target}.{call.Method}.";
            else if (!reader.IsOneWay(call)) yield return $"{what} calls {call.Target}.{call.Method}, which is not [OneWay].";
        }
    }

    private static IEnumerable<string> UnusedArrows(CallReader reader, GrainCall[] calls)
    {
        foreach (string grain in reader.Grains.Where(Arrows.ContainsKey))
        {
            foreach (string target in Arrows[grain].Awaited.Concat(Arrows[grain].OneWay))
            {
                if (!calls.Any(c => c.Owner == grain && c.Target == target))
                    yield return $"The call table lets {grain} call {target}, and no call was found.";
            }
        }
    }
}
