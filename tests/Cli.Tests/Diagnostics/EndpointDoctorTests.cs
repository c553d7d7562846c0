using System.Text;
using OpSync.Cli.Diagnostics;
using OpSync.Hosting.Configuration;
using OpSync.Model;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cli.Tests.Diagnostics;

/// <summary>The checks of a configured RPC endpoint that fails.</summary>
public sealed class EndpointDoctorTests : IDisposable
{
    private const string Error = "\"error\":{\"code\":-32099,\"message\":\"project shortkey is archived\"}";

    private readonly TempDirectory _temp = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _temp.Dispose();

    [Theory]
    [InlineData(200, "Look up the error")]
    [InlineData(402, "plan, balance and quota")]
    [InlineData(403, "Check the API key")]
    [InlineData(429, "rate limit and quota")]
    [InlineData(502, "provider's status")]
    public async Task Endpoint_that_fails_every_call_is_quoted_with_the_advice_for_its_error(int status, string advice)
    {
        await using RpcEndpoint provider = new(DevnetBlocks.ChainId, DevnetBlocks.Find)
        {
            Refusal = _ => (status, $"{{{Error}}}", null),
        };

        CheckResult check = Assert.Single(
            await RunAsync(provider), static c => c.About.StartsWith("endpoint", StringComparison.Ordinal));

        Assert.Contains("project *** is archived", check.Text, StringComparison.Ordinal);
        Assert.Contains(advice, check.Advice, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Endpoint_that_fails_old_blocks_is_quoted_once_also_beside_a_working_one(bool hasOther)
    {
        string[] methods = ["eth_chainId", "eth_getBlockByNumber"];
        await using RpcEndpoint other = new(DevnetBlocks.ChainId, DevnetBlocks.Find) { Listed = methods };
        await using RpcEndpoint provider = new(
            DevnetBlocks.ChainId, static n => n == "latest" ? DevnetBlocks.Find(n) : Encoding.UTF8.GetBytes($"null,{Error}"))
        {
            Listed = methods,
        };

        IReadOnlyList<CheckResult> checks = await RunAsync(hasOther ? [provider, other] : [provider]);

        CheckResult check =
            Assert.Single(checks, static c => c.Text.Contains("project *** is archived", StringComparison.Ordinal));
        Assert.StartsWith("Look up the error", check.Advice, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Endpoint_that_fails_every_block_is_a_warning_also_beside_a_working_one(bool hasOther)
    {
        string[] methods = ["eth_chainId", "eth_getBlockByNumber"];
        await using RpcEndpoint other = new(DevnetBlocks.ChainId, DevnetBlocks.Find) { Listed = methods };
        await using RpcEndpoint provider =
            new(DevnetBlocks.ChainId, static _ => Encoding.UTF8.GetBytes($"null,{Error}")) { Listed = methods };

        IReadOnlyList<CheckResult> checks = await RunAsync(hasOther ? [provider, other] : [provider]);

        CheckResult check =
            Assert.Single(checks, static c => c.Text.Contains("project *** is archived", StringComparison.Ordinal));
        Assert.Equal(Severity.Warning, check.Level);
    }

    private async Task<IReadOnlyList<CheckResult>> RunAsync(params RpcEndpoint[] endpoints)
    {
        string urls = string.Join(", ", endpoints.Select(static e => $"\"{e.Url}shortkey\""));
        await File.WriteAllTextAsync(_temp["opsync.json"], $$"""
            { "dataDir": "{{_temp["data"]}}", "http": { "listen": "127.0.0.1:0" }, "p2p": { "listen": "none" },
              "chains": [ { "rollup": "{{DevnetBlocks.Rollup}}", "endpoints": [ {{urls}} ] } ] }
            """, Token);
        SettingValues values = new();
        values.AddFile(_temp["opsync.json"]);
        return await DoctorCommand.RunChecksAsync(values, PatientTime.Instance, TimeSpan.Zero, sendsAlert: false, Token);
    }
}
