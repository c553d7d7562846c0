using System.Diagnostics;
using OpSync.Storage;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Kit;

/// <summary>Reads a data directory that another process is writing.</summary>
internal static class StoreWatch
{

    /// <summary>Returns the number of durable blocks in a data directory.</summary>
    public static async Task<long> CountAsync(string directory)
    {
        await using DataDirectory store = DataDirectory.OpenReader(directory);
        return await store.Blocks.CountAsync(TestContext.Current.CancellationToken);
    }

    /// <summary>Waits until a running process has stored that many blocks.</summary>
    public static async Task<long> UntilAsync(string directory, long blocks, Process writer)
    {
        long started = TimeProvider.System.GetTimestamp(), count = 0;
        using PeriodicTimer timer = new(TimeSpan.FromMilliseconds(20));
        while (count < blocks)
        {
            await timer.WaitForNextTickAsync(TestContext.Current.CancellationToken);
            Assert.False(writer.HasExited, $"it ended with {count} blocks stored");
            Assert.True(
                TimeProvider.System.GetElapsedTime(started) < TestTime.Max, $"{count} blocks are stored, {blocks} never were");
            try
            {
                count = await CountAsync(directory);
            }
            catch (IOException)
            {
                // The writer has not created the store yet.
            }
        }

        return count;
    }
}
