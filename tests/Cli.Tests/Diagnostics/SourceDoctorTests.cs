using System.Text.Json.Nodes;
using OpSync.Cli.Diagnostics;
using OpSync.Hosting.Configuration;
using OpSync.Model;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cli.Tests.Diagnostics;

/// <summary>The checks of a configured trusted source.</summary>
public sealed class SourceDoctorTests : IDisposable
{
    private readonly TempDirectory _temp = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _temp.Dispose();

    [Theory]
    [InlineData("failed to get safe head at l1 block 0x0: safe head database not enabled", true)]
    [InlineData("not found", false)]
    public async Task Doctor_advises_the_safe_head_database_if_the_source_runs_without_it(string error, bool isAdvised)
    {
        JsonNode status = JsonNode.Parse($"{{{DevnetOpNode.Answer("optimism_syncStatus")}}}")!["result"]!;
        status["pending_safe_l2"] = status["safe_l2"]!.DeepClone();
        await using RpcEndpoint source = new(DevnetBlocks.ChainId, DevnetBlocks.Find)
        {
            Method = method => method switch
            {
                "optimism_syncStatus" => $"\"result\":{status.ToJsonString()}",
                "optimism_safeHeadAtL1Block" => $"\"error\":{{\"code\":-32000,\"message\":\"{error}\"}}",
                _ => DevnetOpNode.Answer(method),
            },
        };
        await File.WriteAllTextAsync(_temp["opsync.json"], $$"""
            { "dataDir": "{{_temp["data"]}}", "http": { "listen": "127.0.0.1:0" }, "p2p": { "listen": "none" },
              "chains": [ { "rollup": "{{DevnetBlocks.Rollup}}", "source": "{{source.Url}}" } ] }
            """, Token);
        SettingValues values = new();
        values.AddFile(_temp["opsync.json"]);

        IReadOnlyList<CheckResult> checkResults = await DoctorCommand.RunChecksAsync(
            values, PatientTime.Instance, TimeSpan.Zero, sendsAlert: false, Token);

        CheckResult check = Assert.Single(checkResults, static t => t.About.StartsWith("source of", StringComparison.Ordinal));
        Assert.Equal(isAdvised, check.FullText.Contains("--safedb.path", StringComparison.Ordinal));

        // The running service's failure of this source replaces a passing result, but that of another chain does not.
        CheckResult passing = check with { Level = null };
        Assert.True(passing.IsSupersededBy(FailureOn(DevnetBlocks.ChainId)));
        Assert.False(passing.IsSupersededBy(FailureOn(10)));

        CheckResult FailureOn(ulong chain) => new("chain", Severity.Warning, "Stopped.")
        {
            Subjects = [CheckResult.SourceSubject(chain, $"{source.Url.Authority}/{chain}")],
        };
    }
}
