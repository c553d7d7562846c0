using System.Diagnostics;
using System.Runtime.InteropServices;
using OpSync.EndToEnd.Kit;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Blocks;

/// <summary>An unusable data directory is rejected with a helpful message, and one in use survives operator errors.</summary>
public sealed class DataDirectoryTests(SharedChains chains)
{
    [Full(Part.Program)]
    [Fact]
    public async Task Second_writer_and_wrong_chain_are_rejected_and_an_interrupted_sync_resumes()
    {
        ServedChain chain = await chains.SmallAsync();
        using TempDirectory temp = new();
        string[] sync = chain.Sync(temp["target"]);

        using Process slow = Opsync.Start([.. sync, "--peer-rate", "20"]);
        Task<string> output = slow.StandardOutput.ReadToEndAsync(TestContext.Current.CancellationToken);
        await StoreWatch.UntilAsync(temp["target"], 60, slow);   // several commits: progress is counted after each one
        Opsync.Result second = (await Opsync.RunAsync(sync)).ExpectExit(1);
        Assert.Contains(temp["target"], second.Output, StringComparison.Ordinal);
        Assert.Contains("in use", second.Output, StringComparison.Ordinal);

        await Opsync.SignalAsync(slow, PosixSignal.SIGTERM);
        await slow.WaitForExitAsync(TestContext.Current.CancellationToken);
        Opsync.Result interrupted = new Opsync.Result(slow.ExitCode, await output, "").ExpectExit(3);
        Assert.Contains("the same command again to resume", (string?)interrupted.Json["reason"], StringComparison.Ordinal);
        Assert.InRange((ulong)interrupted.Json["stored"]!, 1ul, chain.Last - 1);

        Opsync.Result elsewhere = (await Opsync.RunAsync([.. sync.Except(chain.Names), "--network", "op-sepolia"])).ExpectExit(1);
        Assert.Contains("belongs to chain", elsewhere.Output, StringComparison.Ordinal);

        Assert.Equal(chain.Last, (ulong)(await Opsync.RunAsync([.. sync, "--peer-rate", "5000"])).ExpectExit(0).Json["stored"]!);
    }
}
