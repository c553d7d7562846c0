using System.ComponentModel;
using System.Diagnostics;
using System.Text.RegularExpressions;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Storage.Tests;

/// <summary>Watches the system calls of a writing process: the sync ends before the acknowledgement is printed.</summary>
public sealed partial class SyncTraceTests : IDisposable
{
    private const int Groups = 30;

    private const string Payloads = "payloads/000001.blocks>";

    private readonly TempDirectory _temp = new();

    public void Dispose() => _temp.Dispose();

    [Fact]
    public async Task Every_append_is_acknowledged_only_after_fsync_of_the_payload_file_completes()
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        string trace = _temp["trace"];
        Process process;
        try
        {
            process = WriterProcess.Start("strace",
            [
                "-f", "-y", "-s", "64", "-e", "trace=fsync,fdatasync,write,pwrite64,pwritev", "-o", trace,
                WriterProcess.Dotnet, WriterProcess.Assembly, _temp["data"], "1", "1", "1000000", $"{Groups}",
            ]);
        }
        catch (Win32Exception)
        {
            Assert.Skip("strace is not installed");
            return;
        }
        using (process)
        {
            WriterProcess.Outcome outcome = await WriterProcess.FinishAsync(process, token);
            Assert.SkipWhen(outcome.Error.Contains("PTRACE", StringComparison.Ordinal), "this system does not permit tracing");
            Assert.True(outcome.ExitCode == 0, outcome.Error);
        }
        Assert.Equal(Groups, CheckTrace(await File.ReadAllLinesAsync(trace, token)));
    }

    [Theory]
    [InlineData("1 pwrite64(5</d/payloads/000001.blocks>, \"a\", 1, 0) = 1", "2 write(1<pipe:[1]>, \"ack 1 2\\n\", 8) = 8")]
    [InlineData(
        "1 pwrite64(5</d/payloads/000001.blocks>, \"a\", 1, 0) = 1", "1 fdatasync(5</d/payloads/000001.blocks> <unfinished ...>",
        "2 write(1<pipe:[1]>, \"ack 1 2\\n\", 8) = 8", "1 <... fdatasync resumed>) = 0")]
    [InlineData(
        "1 pwrite64(5</d/payloads/000001.blocks>, \"a\", 1, 0) = 1", "1 fdatasync(5</d/payloads/000001.blocks>) = -1 EIO",
        "2 write(1<pipe:[1]>, \"ack 1 2\\n\", 8) = 8")]
    [InlineData("2 write(1<pipe:[1]>, \"ack 1 2\\n\", 8) = 8")]
    public void Strace_checker_fails_on_an_acknowledgment_without_a_completed_fsync(params string[] lines) =>
        Assert.ThrowsAny<Xunit.Sdk.XunitException>(() => CheckTrace(lines));

    /// <summary>Replays a trace and asserts, at each acknowledgement, that the payload file was written since the last one and
    /// that all of it is synced.</summary>
    /// <returns>Acknowledgements seen.</returns>
    private static int CheckTrace(IEnumerable<string> lines)
    {
        int acks = 0, written = 0, synced = 0, acknowledged = 0;   // the last three count writes to the payload file
        Dictionary<string, int> syncing = [];   // by thread: writes a sync under way will cover; two threads may sync at once
        foreach (string line in lines)
        {
            Match call = Call().Match(line);
            if (!call.Success) continue;
            string thread = call.Groups["thread"].Value, name = call.Groups["name"].Value;
            bool payload = line.Contains(Payloads, StringComparison.Ordinal);
            if (name is "pwrite64" or "pwritev" or "write" && payload)
            {
                written++;
            }
            else if (name is "fsync" or "fdatasync" && (payload || call.Groups["resumed"].Success))
            {
                int covered = syncing.GetValueOrDefault(thread, payload ? written : 0);
                if (line.EndsWith("<unfinished ...>", StringComparison.Ordinal)) syncing[thread] = covered;
                else
                {
                    syncing.Remove(thread);
                    if (line.EndsWith("= 0", StringComparison.Ordinal)) synced = Math.Max(synced, covered);
                }
            }
            else if (line.Contains("\"ack ", StringComparison.Ordinal))
            {
                Assert.True(written > acknowledged, $"acknowledged without a write: {line}");
                Assert.True(synced == written, $"acknowledged with {written - synced} writes not synced: {line}");
                acknowledged = written;
                acks++;
            }
        }
        return acks;
    }

    [GeneratedRegex(@"^(?<thread>\d+)\s+(?<resumed><\.\.\. )?(?<name>\w+)")]
    private static partial Regex Call();
}
