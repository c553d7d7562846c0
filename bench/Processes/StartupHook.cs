using OpSync.Bench.Processes.Scale;

/// <summary>
/// Runs inside a measured program that has this assembly in <c>DOTNET_STARTUP_HOOKS</c>. Responds to each line of input with the
/// size of the managed heap after a full collection. The runtime requires this name, without a namespace.
/// </summary>
internal static class StartupHook
{
    public static void Initialize() => new Thread(Respond) { IsBackground = true }.Start();

    private static void Respond()
    {
        while (Console.ReadLine() is not null)
            Console.WriteLine($"{MemoryRun.HeapPrefix}{GC.GetTotalMemory(forceFullCollection: true)}");
    }
}
