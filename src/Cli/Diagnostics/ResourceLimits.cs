namespace OpSync.Cli.Diagnostics;

/// <summary>The resources of this process.</summary>
/// <param name="HeapBytes">The machine's memory, or 75% of a container's limit.</param>
/// <param name="HasCpuLimit">True if its container has a CPU quota.</param>
internal sealed record ResourceLimits(long HeapBytes, int Cores, bool HasCpuLimit)
{
    public static ResourceLimits Read() => new(
        GC.GetGCMemoryInfo().TotalAvailableMemoryBytes, Environment.ProcessorCount,
        HasQuota("/sys/fs/cgroup/cpu.max") || HasQuota("/sys/fs/cgroup/cpu/cpu.cfs_quota_us"));

    /// <summary>Without a quota, the file begins with "max" in cgroup v2, and with "-1" in v1.</summary>
    private static bool HasQuota(string file)
    {
        try
        {
            return File.ReadAllText(file) is [>= '1' and <= '9', ..];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
