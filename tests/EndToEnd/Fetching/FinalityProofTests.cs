using OpSync.EndToEnd.Kit;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Fetching;

/// <summary>A service that starts between two rare batches, so that only a proof can confirm the finalized head.</summary>
[InProcess]
public sealed class FinalityProofTests : IDisposable
{
    private const ulong Batched = 30;

    /// <summary>More blocks than one poll of the source and the two growth steps of a claim take.</summary>
    private const ulong BlocksToFinalize = 8;

    private readonly TempDirectory _directory = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    [Long]
    [Fact]
    public async Task Client_gets_the_finalized_head_without_a_new_batch_only_if_the_source_has_a_safe_head_database()
    {
        await using LiveChain chain = await LiveChain.StartAsync(_directory.Path, past: 60);
        await using RareBatchSource source = new(chain, Batched);
        await using ScriptedEngine client = chain.CreateReplica(head: 60);
        await File.WriteAllTextAsync(_directory["jwt.hex"], Convert.ToHexStringLower(client.JwtSecret), Token);

        await using (Service withoutProof = await StartAsync())
        {
            await withoutProof.UntilChainAsync(
                static c => $"{c["finalityWait"]}".Contains("--safedb.path", StringComparison.Ordinal));
            await TestTime.UntilAsync(() => Task.FromResult(client.Model.Safe), static safe => safe?.Number == Batched);
            ulong later = chain.Head + BlocksToFinalize;
            await TestTime.UntilAsync(() => Task.FromResult(client.Head), head => head >= later);

            Assert.Equal(0UL, client.Model.Finalized?.Number ?? 0);
            Assert.Contains(
                $"finality by inference from {source.Url.Authority} (no --safedb.path).", await ReadStatusAsync(withoutProof),
                StringComparison.Ordinal);
            Assert.Equal(0, await withoutProof.StopAsync());
        }

        source.HasSafeHeadDatabase = true;
        await using Service service = await StartAsync();
        long startedAt = TimeProvider.System.GetTimestamp();
        await TestTime.UntilAsync(() => Task.FromResult(client.Model.Finalized), static block => block?.Number > 0);

        Assert.True(TimeProvider.System.GetElapsedTime(startedAt) < TestTime.Deadline(30));
        Assert.Equal((string?)chain.L2Block(Batched)["hash"], $"{client.Model.Finalized!.Value.Hash}");
        Assert.Empty(client.Model.Mistakes);
        await service.UntilChainAsync(
            static c => (string?)c["sources"]?[0]?["evidence"] == "proof" && c["finalityWait"] is null);
        string status = await ReadStatusAsync(service);
        Assert.Contains($"finality by proof from {source.Url.Authority}.", status, StringComparison.Ordinal);
        Assert.DoesNotContain("--safedb.path", status, StringComparison.Ordinal);

        Task<Service> StartAsync() => chain.FollowAsync(
            _directory["service"], "--source", $"{source.Url}", "--engine", $"{client.Url}",
            "--engine-jwt", _directory["jwt.hex"]);
    }

    /// <summary>The status omits the line on finality if the head grain responds too late.</summary>
    private static Task<string> ReadStatusAsync(Service service) => TestTime.UntilAsync(
        async () => (await Opsync.RunAsync("status", "--gateway", service.Address)).Output,
        static status => status.Contains("finality by", StringComparison.Ordinal));
}
